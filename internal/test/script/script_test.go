package script_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/internal/test/script"
)

func TestParse_ReadsWhatStringWrites(t *testing.T) {
	const text = "+1.5s up shop bad-web; @undo:STOPPING reboot shop home; +0s check blog"
	steps, err := script.Parse(strings.Replace(text, "; ", "\n\t", 1) + ";")
	if err != nil || steps.String() != text {
		t.Errorf("got %q, %v", steps, err)
	}
}

func TestParse_NamesAMalformedStep(t *testing.T) {
	for _, line := range []string{"+1s up", "1s up shop", "+soon up shop", "+1s up shop good twice"} {
		if _, err := script.Parse("+1s up shop; " + line); err == nil || !strings.Contains(err.Error(), line) {
			t.Errorf("%q: got %v", line, err)
		}
	}
}

func TestShrink_KeepsOnlyTheStepsThatTheFailureNeeds(t *testing.T) {
	var steps script.Script
	for operation := range strings.FieldsSeq("a b up c d e drain f g h i restore j") {
		steps = append(steps, script.Step{Operation: operation, Project: "shop"})
	}
	needed := script.Script{steps[2], steps[6], steps[11]}
	got := script.Shrink(steps, func(s script.Script) bool {
		return !slices.ContainsFunc(needed, func(step script.Step) bool { return !slices.Contains(s, step) })
	})
	if !slices.Equal(got, needed) {
		t.Errorf("got %s", got)
	}
}
