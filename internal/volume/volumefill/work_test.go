package volumefill_test

import (
	"runtime"
	"testing"
)

// Whether services have written elsewhere in the volume matters for a binary file, but not for an edit of text. So only
// the former makes the node look at every file, which it does twice. Each look allocates.
func TestApply_AnEditOfTextNeedsNoSurvey(t *testing.T) {
	const files = 500
	s := newSite(t, database+"mkdir src/many; for n in $(seq 500); do echo $n >src/many/$n; done; touch -d @7 src/many/*")
	s.up()
	allocationsOf := func(change string) int {
		s.sh(tools + change)
		plan := s.send()
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		withheld := s.apply(plan)
		runtime.ReadMemStats(&after)
		s.expect(withheld, "[]")
		return int(after.Mallocs - before.Mallocs)
	}

	ofBinary, ofText := allocationsOf("bin src/db two"), allocationsOf("echo two >src/conf")

	if ofText > ofBinary-2*files {
		t.Errorf("%d allocations for text and %d for a binary file, want at least %d fewer", ofText, ofBinary, 2*files)
	}
	s.expect(s.sh(tools+"show node/conf node/db"), "two two")
}
