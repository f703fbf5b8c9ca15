package registry_test

import (
	"testing"

	"github.com/muster-cloud/muster/model"
)

// foundOn returns the instance that was made of a machine that the registry did not know.
func foundOn(t *testing.T, w *world, machine string) *model.Instance {
	t.Helper()
	for i := range w.View().Instances() {
		if i.Machine == machine && i.Status == model.Unknown {
			return i
		}
	}
	t.Fatalf("no instance is UNKNOWN with the machine %s", machine)
	return nil
}

// TestRestore_KeepsNames restores a backup that is older than three instances.
func TestRestore_KeepsNames(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	w := open(t, setup{dir: dir})
	a := &agentOf{node: w.join(t, "a", 4, 4096)}
	w.stop()
	putBack := snapshot(t, dir)
	w = open(t, setup{dir: dir})
	w.returns(t, a.node)
	in := launch(model.Nano)
	in.Name = "data"
	named, late := w.launch(t, in), w.launch(t, in)
	in.Name = ""
	unnamed := w.launch(t, in)
	a.fetches(t, w)
	for k := range a.machines {
		if a.machines[k].Machine == late.Machine {
			a.machines[k].Name = "" // an agent of an earlier version
		}
	}
	a.reports(t, w)
	w.stop()

	putBack()
	w = open(t, setup{dir: dir})
	a.reports(t, w)
	for machine, want := range map[string]string{
		named.Machine: "data", late.Machine: late.Machine, unnamed.Machine: unnamed.Machine,
	} {
		if got := foundOn(t, w, machine).Name; got != want {
			t.Errorf("%s is listed as %q, want %q", machine, got, want)
		}
	}
	adopted, _, err := w.AdoptInstance(ctx, foundOn(t, w, named.Machine).ID)
	if err != nil {
		t.Fatal(err)
	}
	if adopted.Name != "data" {
		t.Errorf("once adopted it is called %q", adopted.Name)
	}
	for k := range a.machines {
		a.machines[k].Name = "data" // the agent was upgraded
	}
	a.reports(t, w)
	if got := foundOn(t, w, late.Machine).Name; got != "data" {
		t.Errorf("after the upgrade of its agent it is listed as %q", got)
	}
}

// TestReportInstances_IgnoresANameThatCannotBe has a node report names that no launch accepts.
func TestReportInstances_IgnoresANameThatCannotBe(t *testing.T) {
	t.Parallel()
	w := open(t, setup{})
	a := w.join(t, "a", 4, 4096)
	for k, name := range []string{"two words", "-", "a\nb"} {
		machine := "zzzz-i-7" + string(rune('0'+k)) + "-1"
		_, _, err := w.ReportInstances(ctx, model.ReportInstancesInput{
			UID: a.UID, Incarnation: 1, Sequence: int64(k + 1),
			Instances: []model.InstanceReportInput{
				{Machine: machine, ID: "i-7", Name: name, Generation: 1, Status: model.Running},
			},
		})
		if err != nil {
			t.Fatalf("%q: %v", name, err)
		}
		if got := foundOn(t, w, machine).Name; got != machine {
			t.Errorf("%q: it is listed as %q, want its machine's name", name, got)
		}
	}
}
