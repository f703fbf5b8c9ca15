package nodesync_test

import (
	"strings"
	"testing"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/test/fixture"
)

// TestRestore_IsNoticedByWhatNodesReport puts the whole machine of the server back, so that only
// the nodes know.
func TestRestore_IsNoticedByWhatNodesReport(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	w := fixture.Open(t, fixture.Setup{Dir: dir})
	a, b := &fixture.AgentMemory{Node: w.Join(t, "a", 4, 4096)}, &fixture.AgentMemory{Node: w.Join(t, "b", 4, 4096)}
	on := func(w *fixture.Server, node string) *model.Instance {
		in := fixture.Launch(model.Nano)
		in.NodeID = &node
		return w.Launch(t, in)
	}
	kept := on(w, "a")
	a.Fetches(t, w)
	a.Reports(t, w)
	w.Stop()
	putBack := fixture.Snapshot(t, dir)
	w = fixture.Open(t, fixture.Setup{Dir: dir})
	w.Returns(t, a.Node)
	w.Returns(t, b.Node)
	younger := on(w, "b")
	b.Fetches(t, w)
	b.Reports(t, w)
	ended := on(w, "a") // and terminated after the backup is put back
	a.Fetches(t, w)
	a.Reports(t, w)
	w.Stop()

	putBack()
	w = fixture.Open(t, fixture.Setup{Dir: dir})
	epoch := w.ServerInfo().Epoch
	again := on(w, "b") // before any node has said anything: it gets an id that has been issued
	if again.ID != younger.ID {
		t.Fatalf("the server gives out %s, want %s: it cannot know better", again.ID, younger.ID)
	}
	_, err := w.Assignments(fixture.Ctx, b.Node.UID, 1)
	fixture.WantCode(t, err, model.UnknownNode)
	if remove := b.Reports(t, w); len(remove) != 0 {
		t.Errorf("b is to remove %v", remove)
	}
	if remove := a.Reports(t, w); len(remove) != 0 {
		t.Errorf("a is to remove %v", remove)
	}
	second := w.ServerInfo().Epoch
	if second == epoch {
		t.Error("nobody noticed")
	}
	fixture.WantStatus(t, w, kept.ID, model.Running)
	found := map[string]*model.Instance{}
	for i := range w.View().Instances() {
		if i.Status == model.Unknown {
			found[i.Machine] = i
		}
	}
	if len(found) != 2 || found[younger.Machine] == nil || found[ended.Machine] == nil || found[younger.Machine].ID == younger.ID {
		t.Errorf("found %+v", found)
	}
	if now := fixture.WantStatus(t, w, again.ID, model.Provisioning); now.Machine == younger.Machine || now.Addr == younger.Addr {
		t.Errorf("%s is to be launched as %s at %s, which is another one", now.ID, now.Machine, now.Addr)
	}
	b.Fetches(t, w)
	b.Reports(t, w)
	fixture.WantStatus(t, w, again.ID, model.Running)
	if next := on(w, "a"); strings.TrimPrefix(string(next.ID), "i-1") == string(next.ID) || len(next.ID) != len("i-10000") {
		t.Errorf("the next id is %s, want one above 10000", next.ID)
	}
	if c := w.View().Condition(model.Restored); c == nil || c.Status != model.Holds {
		t.Errorf("the condition is %+v", c)
	}
	w.Stop()
	w = fixture.Open(t, fixture.Setup{Dir: dir})
	a.Reports(t, w)
	b.Reports(t, w)
	if w.ServerInfo().Epoch != second {
		t.Error("after a restart one more epoch began")
	}
	if _, _, err := w.TerminateInstance(fixture.Ctx, found[younger.Machine].ID); err != nil {
		t.Fatal(err)
	}
	a.Fetches(t, w)
	if len(a.Desired.Instances) == 0 || a.Desired.Instances[0].Desired != model.WantRunning {
		t.Errorf("a is told %+v", a.Desired.Instances)
	}
}
