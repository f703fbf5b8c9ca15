package registry_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/muster-cloud/muster/model"
)

// snapshot copies the database of a server that has stopped.
func snapshot(t *testing.T, dir string) (putBack func()) {
	t.Helper()
	files := map[string][]byte{}
	for _, name := range []string{"muster.db", "muster.lock"} {
		text, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil {
			t.Fatal(err)
		}
		files[name] = text
	}
	return func() {
		for name, text := range files { // into the files that are there: nothing on the disk tells of it
			if err := os.WriteFile(filepath.Join(dir, name), text, 0o600); err != nil {
				t.Fatal(err)
			}
		}
	}
}

// agentOf is what the agent of a node remembers of a server, whatever becomes of that.
type agentOf struct {
	node     *model.Node
	desired  *model.Assignments
	machines []model.InstanceReportInput
	sequence int64
}

// fetches has the agent launch what it is to run.
func (a *agentOf) fetches(t *testing.T, w *world) {
	t.Helper()
	desired, err := w.Assignments(ctx, a.node.UID, 1)
	if err != nil {
		t.Fatal(err)
	}
	a.desired = desired
	for _, i := range desired.Instances {
		there := false
		for k := range a.machines {
			there = there || a.machines[k].Machine == i.Machine
		}
		if !there && i.Desired == model.WantRunning {
			a.machines = append(a.machines, model.InstanceReportInput{
				Machine: i.Machine, Epoch: desired.Epoch, ID: i.ID, Name: i.Name,
				Generation: i.Generation, Status: model.Running, Addr: i.Addr,
			})
		}
	}
}

func (a *agentOf) reports(t *testing.T, w *world) (remove []string) {
	t.Helper()
	a.sequence++
	remove, _, err := w.ReportInstances(ctx, model.ReportInstancesInput{
		UID: a.node.UID, Incarnation: 1, Sequence: a.sequence, Epoch: a.desired.Epoch, AppliedRevision: a.desired.DesiredRevision, Instances: a.machines,
	})
	if err != nil {
		t.Fatal(err)
	}
	return remove
}

// TestRestore_IsNoticedByWhatNodesReport puts the whole machine of the server back, so that only
// the nodes know.
func TestRestore_IsNoticedByWhatNodesReport(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	w := open(t, setup{dir: dir})
	a, b := &agentOf{node: w.join(t, "a", 4, 4096)}, &agentOf{node: w.join(t, "b", 4, 4096)}
	on := func(w *world, node string) *model.Instance {
		in := launch(model.Nano)
		in.NodeID = &node
		return w.launch(t, in)
	}
	kept := on(w, "a")
	a.fetches(t, w)
	a.reports(t, w)
	w.stop()
	putBack := snapshot(t, dir)
	w = open(t, setup{dir: dir})
	w.returns(t, a.node)
	w.returns(t, b.node)
	younger := on(w, "b")
	b.fetches(t, w)
	b.reports(t, w)
	ended := on(w, "a") // and terminated after the backup is put back
	a.fetches(t, w)
	a.reports(t, w)
	w.stop()

	putBack()
	w = open(t, setup{dir: dir})
	epoch := w.ServerInfo().Epoch
	again := on(w, "b") // before any node has said anything: it gets an id that has been issued
	if again.ID != younger.ID {
		t.Fatalf("the server gives out %s, want %s: it cannot know better", again.ID, younger.ID)
	}
	_, err := w.Assignments(ctx, b.node.UID, 1)
	wantCode(t, err, model.UnknownNode)
	if remove := b.reports(t, w); len(remove) != 0 {
		t.Errorf("b is to remove %v", remove)
	}
	if remove := a.reports(t, w); len(remove) != 0 {
		t.Errorf("a is to remove %v", remove)
	}
	second := w.ServerInfo().Epoch
	if second == epoch {
		t.Error("nobody noticed")
	}
	wantStatus(t, w, kept.ID, model.Running)
	found := map[string]*model.Instance{}
	for i := range w.View().Instances() {
		if i.Status == model.Unknown {
			found[i.Machine] = i
		}
	}
	if len(found) != 2 || found[younger.Machine] == nil || found[ended.Machine] == nil || found[younger.Machine].ID == younger.ID {
		t.Errorf("found %+v", found)
	}
	if now := wantStatus(t, w, again.ID, model.Provisioning); now.Machine == younger.Machine || now.Addr == younger.Addr {
		t.Errorf("%s is to be launched as %s at %s, which is another one", now.ID, now.Machine, now.Addr)
	}
	b.fetches(t, w)
	b.reports(t, w)
	wantStatus(t, w, again.ID, model.Running)
	if next := on(w, "a"); strings.TrimPrefix(string(next.ID), "i-1") == string(next.ID) || len(next.ID) != len("i-10000") {
		t.Errorf("the next id is %s, want one above 10000", next.ID)
	}
	if c := w.View().Condition(model.Restored); c == nil || c.Status != model.Holds {
		t.Errorf("the condition is %+v", c)
	}
	w.stop()
	w = open(t, setup{dir: dir})
	a.reports(t, w)
	b.reports(t, w)
	if w.ServerInfo().Epoch != second {
		t.Error("after a restart one more epoch began")
	}
	if _, _, err := w.TerminateInstance(ctx, found[younger.Machine].ID); err != nil {
		t.Fatal(err)
	}
	a.fetches(t, w)
	if len(a.desired.Instances) == 0 || a.desired.Instances[0].Desired != model.WantRunning {
		t.Errorf("a is told %+v", a.desired.Instances)
	}
}
