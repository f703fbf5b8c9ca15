package deptest_test

import (
	"regexp"
	"strings"
	"testing"
)

// A view that is widened in the middle of a function shows everything to all later lines, also to those that are added
// later. So a function keeps the view of its caller, and passes View.Unrestricted to the helpers that need it.
func TestViews_AreNeverWidenedInPlace(t *testing.T) {
	widening := regexp.MustCompile(`(?m)^.*(\.Scope\b.* = .*\bEverything\b|\bv = v\.Unrestricted\(\)).*$`)
	var found []string
	eachFile(t, func(path string, data []byte) {
		isSource := strings.HasSuffix(path, ".go") && !strings.HasSuffix(path, "_test.go")
		if isSource && isHandWritten(path, data) && widening.Match(data) {
			found = append(found, path)
		}
	})
	if got := strings.Join(found, " "); got != "server/base/state/view.go" {
		t.Errorf("only View.Unrestricted may widen a scope, but these files do: %s", got)
	}
}
