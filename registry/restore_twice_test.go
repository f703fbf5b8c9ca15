package registry_test

import (
	"testing"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/store"
)

func TestRestore_OfOneBackupThreeTimesRepeatsNoID(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	w := open(t, setup{dir: dir})
	a := &agentOf{node: w.join(t, "a", 4, 4096)}
	a.fetches(t, w)
	w.stop()
	putBack := snapshot(t, dir)

	for _, want := range []model.KeyID{"k-10001", "k-20001", "k-30001"} {
		putBack()
		if err := store.BeginEpoch(ctx, dir, "restored"); err != nil {
			t.Fatal(err)
		}
		w = open(t, setup{dir: dir})
		a.reports(t, w)
		// Nodes never see the ids of keys, so only the count in the label can keep these apart.
		if k, _ := w.made(t, model.CreateAccessKeyInput{Name: "ci", Role: model.Viewer}); k.ID != want {
			t.Errorf("the key is %s, want %s", k.ID, want)
		}
		epoch := w.ServerInfo().Epoch
		w.stop()

		w = open(t, setup{dir: dir})
		a.reports(t, w) // still with the label of the previous restore
		if w.ServerInfo().Epoch != epoch {
			t.Errorf("after %s, a restart began another epoch", want)
		}
		a.fetches(t, w)
		w.stop()
	}
}
