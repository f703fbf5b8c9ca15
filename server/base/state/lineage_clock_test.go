package state_test

import (
	"testing"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
)

// A server start with an earlier or equal time doesn't make the database count as restored, but a label above the head
// revision still does.
func TestLineage_AClockThatWasSetBackIsNoRestore(t *testing.T) {
	for name, lastStart := range map[string]int64{"set back": 200, "standing still": 300} {
		l := &state.Lineage{Starts: []*model.ServerStart{
			{ID: 1, Tag: "a", At: 100},
			{ID: 2, Tag: "b", At: 300, Revision: 10},
			{ID: 3, Tag: "c", At: lastStart, Revision: 20},
		}}
		label := state.ParseLabel(l.Label(25))
		if why, _ := l.Restored(label, 30); why != "" {
			t.Errorf("%s: the database counts as restored: %s", name, why)
		}
		if why, _ := l.Restored(label, 24); why == "" {
			t.Errorf("%s: a revision above the head proves no restore", name)
		}
	}
}
