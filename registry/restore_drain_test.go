package registry_test

import (
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/store"
)

// A drain in the backup may have been cancelled since, and its deadline has usually passed.
func TestRestore_CancelsADrain(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	w := open(t, setup{dir: dir})
	a := &agentOf{node: w.join(t, "a", 4, 4096)}
	w.launch(t, launch(model.Nano))
	a.fetches(t, w)
	a.reports(t, w)
	if _, _, err := w.DrainNode(ctx, model.DrainNodeInput{ID: "a", Deadline: new(time.Hour)}); err != nil {
		t.Fatal(err)
	}
	w.stop()
	w = open(t, setup{dir: dir})
	if w.View().LiveNode("a").Drain == nil {
		t.Fatal("a restart has cancelled the drain")
	}
	w.stop()
	if err := store.BeginEpoch(ctx, dir, "restored"); err != nil {
		t.Fatal(err)
	}
	w = open(t, setup{dir: dir})
	if n := w.View().LiveNode("a"); n.Drain != nil || n.Schedulable {
		t.Errorf("the drain is %+v and schedulable is %t; want a cordoned node without a drain", n.Drain, n.Schedulable)
	}
}
