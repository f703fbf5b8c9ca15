package restores_test

import (
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
	"github.com/muster-cloud/muster/server/store"
)

// A drain in the backup may have been cancelled since, and its deadline has usually passed.
func TestRestore_CancelsADrain(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	w := fixture.Open(t, fixture.Setup{Dir: dir})
	a := &fixture.AgentMemory{Node: w.Join(t, "a", 4, 4096)}
	w.Launch(t, fixture.Launch(model.Nano))
	a.Fetches(t, w.Server)
	a.Reports(t, w.Server)
	if _, _, err := w.Fleet.DrainNode(fixture.Ctx, model.DrainNodeInput{ID: "a", Deadline: new(time.Hour)}); err != nil {
		t.Fatal(err)
	}
	w.Stop()
	w = fixture.Open(t, fixture.Setup{Dir: dir})
	if w.View().LiveNode("a").Drain == nil {
		t.Fatal("a restart has cancelled the drain")
	}
	w.Stop()
	if err := store.BeginEpoch(fixture.Ctx, dir, "restored"); err != nil {
		t.Fatal(err)
	}
	w = fixture.Open(t, fixture.Setup{Dir: dir})
	if n := w.View().LiveNode("a"); n.Drain != nil || n.Schedulable {
		t.Errorf("the drain is %+v and schedulable is %t; want a cordoned node without a drain", n.Drain, n.Schedulable)
	}
}
