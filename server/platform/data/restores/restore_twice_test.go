package restores_test

import (
	"testing"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
	"github.com/muster-cloud/muster/server/store"
)

func TestRestore_OfOneBackupThreeTimesRepeatsNoID(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	w := fixture.Open(t, fixture.Setup{Dir: dir})
	a := &fixture.AgentMemory{Node: w.Join(t, "a", 4, 4096)}
	a.Fetches(t, w.Server)
	w.Stop()
	putBack := fixture.Snapshot(t, dir)

	for _, want := range []model.KeyID{"k-10001", "k-20001", "k-30001"} {
		putBack()
		if err := store.BeginEpoch(fixture.Ctx, dir, "restored"); err != nil {
			t.Fatal(err)
		}
		w = fixture.Open(t, fixture.Setup{Dir: dir})
		a.Reports(t, w.Server)
		// Nodes never see the ids of keys, so only the count in the label can keep these apart.
		if k, _ := w.MustCreateKey(t, model.CreateAccessKeyInput{Name: "ci", Role: model.Viewer}); k.ID != want {
			t.Errorf("the key is %s, want %s", k.ID, want)
		}
		epoch := w.Insight.ServerInfo().Epoch
		w.Stop()

		w = fixture.Open(t, fixture.Setup{Dir: dir})
		a.Reports(t, w.Server) // still with the label of the previous restore
		if w.Insight.ServerInfo().Epoch != epoch {
			t.Errorf("after %s, a restart began another epoch", want)
		}
		a.Fetches(t, w.Server)
		w.Stop()
	}
}
