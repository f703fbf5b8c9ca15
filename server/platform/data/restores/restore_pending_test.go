package restores_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
)

// TestRestore_OfAnInstanceThatNeverRan restores a copy of the data directory in which an instance waits for its node's
// agent. An agent that was only unreachable launches it. One that has been started anew cannot tell whether a former
// agent had it after the backup, so the instance is not launched, and its reason does not claim that it ran.
func TestRestore_OfAnInstanceThatNeverRan(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	w := fixture.Open(t, fixture.Setup{Dir: dir})
	a, b := &fixture.AgentMemory{Node: w.Join(t, "a", 4, 4096)}, &fixture.AgentMemory{Node: w.Join(t, "b", 4, 4096)}
	b.Fetches(t, w.Server)
	waiting := map[string]*model.Instance{}
	for _, node := range []string{"a", "b"} {
		in := fixture.Launch(model.Nano)
		in.NodeID = &node
		waiting[node] = w.Launch(t, in)
	}
	w.Stop()
	putBack := fixture.Snapshot(t, dir)
	if err := os.Remove(filepath.Join(dir, "muster.db")); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, "holds-the-inode"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	putBack()
	w = fixture.Open(t, fixture.Setup{Dir: dir})
	if c := w.View().Condition(model.Restored); c == nil || c.Status != model.Holds {
		t.Fatalf("the condition RESTORED is %+v", c)
	}

	again := fixture.NodeInput("a", 4, 4096)
	again.UID, again.Incarnation = &a.Node.UID, 2
	if _, err := w.NodeSync.RegisterNode(fixture.Ctx, again); err != nil {
		t.Fatal(err)
	}
	failed := fixture.WantStatus(t, w, waiting["a"].ID, model.Failed)
	if strings.Contains(failed.StatusReason, "no longer") || !strings.Contains(failed.StatusReason, "never launched") {
		t.Errorf("it failed because %q", failed.StatusReason)
	}
	if next, _, err := w.Fleet.StartInstance(fixture.Ctx, failed.ID); err != nil || next.Status != model.Provisioning {
		t.Errorf("once started it is %+v, %v", next, err)
	}

	b.Reports(t, w.Server)
	fixture.WantStatus(t, w, waiting["b"].ID, model.Provisioning)
	b.Fetches(t, w.Server)
	b.Reports(t, w.Server)
	fixture.WantStatus(t, w, waiting["b"].ID, model.Running)
}
