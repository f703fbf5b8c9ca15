package nodesync_test

import (
	"slices"
	"testing"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/test/fixture"
	"github.com/muster-cloud/muster/registry/store"
)

// TestRestore_ServicesOfInstancesThatChange restores a database while a node runs services of the lost history. Before
// the node reports them, an operator restarts one of their instances and terminates the other.
func TestRestore_ServicesOfInstancesThatChange(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	w := fixture.Open(t, fixture.Setup{Dir: dir})
	a := &fixture.AgentMemory{Node: w.Join(t, "a", 4, 4096)}
	first, second := w.Launch(t, fixture.Launch(model.Nano)), w.Launch(t, fixture.Launch(model.Nano))
	a.Fetches(t, w)
	a.Reports(t, w)
	deploy := func(name string, in *model.Instance) *model.Service {
		s, _, err := w.DeployService(fixture.Ctx, model.DeployServiceInput{Name: name, InstanceID: &in.ID, Command: []string{"x"}})
		if err != nil {
			t.Fatal(err)
		}
		return s
	}
	kept := deploy("kept", first)
	a.RunServices(t, w)
	w.Stop()
	putBack := fixture.Snapshot(t, dir)

	w = fixture.Open(t, fixture.Setup{Dir: dir})
	w.Returns(t, a.Node)
	if _, _, err := w.RestartService(fixture.Ctx, kept.ID); err != nil {
		t.Fatal(err)
	}
	lost := deploy("lost", second)
	a.RunServices(t, w)
	w.Stop()

	putBack()
	w = fixture.Open(t, fixture.Setup{Dir: dir})
	w.Returns(t, a.Node)
	again := deploy("again", first)
	if again.ID != lost.ID {
		t.Fatalf("the server issues %s, want %s: it cannot know better", again.ID, lost.ID)
	}
	if _, _, err := w.RestartInstance(fixture.Ctx, first.ID); err != nil {
		t.Fatal(err)
	}
	if _, _, err := w.TerminateInstance(fixture.Ctx, second.ID); err != nil {
		t.Fatal(err)
	}
	a.Reports(t, w)
	if s := a.Assigned(t, w, "kept"); s.ID != kept.ID || s.Generation != 2 {
		t.Errorf("the restarted service is assigned as %s, generation %d, want 2", s.ID, s.Generation)
	}
	if s := a.Assigned(t, w, "again"); s.ID == lost.ID {
		t.Errorf("the new service has the id %s, which a service of the lost history still has on the node", s.ID)
	}
}

// After the backup, an operator starts one service, removes another and deploys a third. The restore undoes none of
// that, and a new service does not get the node port of the third.
func TestRestore_LeavesServicesAsTheyRun(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	w := fixture.Open(t, fixture.Setup{Dir: dir})
	a := &fixture.AgentMemory{Node: w.Join(t, "a", 4, 4096)}
	host := w.Launch(t, fixture.Launch(model.Nano))
	a.Fetches(t, w)
	a.Reports(t, w)
	must := func(s *model.Service, _ int64, err error) *model.Service {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return s
	}
	port := 8000
	deploy := func(name string) *model.Service {
		port++
		return must(w.DeployService(fixture.Ctx, model.DeployServiceInput{
			Name: name, InstanceID: &host.ID, Command: []string{"x"}, Port: port, Publish: &model.Published{Protocol: model.TCP},
		}))
	}
	kept, started, removed := deploy("kept"), deploy("started"), deploy("removed")
	a.RunServices(t, w)
	must(w.StopService(fixture.Ctx, started.ID))
	w.Stop()
	putBack := fixture.Snapshot(t, dir)

	w = fixture.Open(t, fixture.Setup{Dir: dir})
	w.Returns(t, a.Node)
	must(w.StartService(fixture.Ctx, started.ID))
	must(w.RemoveService(fixture.Ctx, removed.ID))
	younger := deploy("younger")
	a.RunServices(t, w)
	m := &a.Machines[0]
	m.Services = slices.DeleteFunc(m.Services, func(s model.ServiceReportInput) bool { return s.ID == removed.ID })
	w.Stop()

	putBack()
	if err := store.BeginEpoch(fixture.Ctx, dir, "restored"); err != nil {
		t.Fatal(err)
	}
	w = fixture.Open(t, fixture.Setup{Dir: dir})
	if s := deploy("new"); s.Publish.Port == younger.Publish.Port {
		t.Errorf("the new service has port %d of a service that runs on the node", s.Publish.Port)
	}
	a.Reports(t, w)
	for name, runs := range map[string]bool{kept.Name: true, started.Name: true, "new": true, removed.Name: false} {
		if s := a.Assigned(t, w, name); (s.Desired == model.WantRunning && !s.Ended) != runs {
			t.Errorf("%s is assigned as %s, ended: %t; want it to run: %t", name, s.Desired, s.Ended, runs)
		}
	}
}

// An agent that has restarted knows its services only from their records.
func TestRestore_LeavesServicesAsTheirRecordsSay(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	w := fixture.Open(t, fixture.Setup{Dir: dir})
	a := &fixture.AgentMemory{Node: w.Join(t, "a", 4, 4096)}
	host := w.Launch(t, fixture.Launch(model.Nano))
	a.Fetches(t, w)
	a.Reports(t, w)
	must := func(s *model.Service, _ int64, err error) model.ServiceID {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return s.ID
	}
	deploy := func(name string) model.ServiceID {
		return must(w.DeployService(fixture.Ctx, model.DeployServiceInput{Name: name, InstanceID: &host.ID, Command: []string{"x"}}))
	}
	deploy("kept")
	started, stopped, overruled := deploy("started"), deploy("stopped"), deploy("overruled")
	a.RunServices(t, w)
	must(w.StopService(fixture.Ctx, started))
	w.Stop()
	putBack := fixture.Snapshot(t, dir)

	w = fixture.Open(t, fixture.Setup{Dir: dir})
	w.Returns(t, a.Node)
	must(w.StartService(fixture.Ctx, started))
	must(w.StopService(fixture.Ctx, stopped))
	must(w.StopService(fixture.Ctx, overruled))
	a.RunServices(t, w)
	w.Stop()

	putBack()
	if err := store.BeginEpoch(fixture.Ctx, dir, "restored"); err != nil {
		t.Fatal(err)
	}
	w = fixture.Open(t, fixture.Setup{Dir: dir})
	must(w.RestartService(fixture.Ctx, overruled))
	a.Desired = &model.Assignments{}
	for k := range a.Machines[0].Services {
		a.Machines[0].Services[k].Status = model.ServicePending
	}
	a.Reports(t, w)
	for name, runs := range map[string]bool{"kept": true, "started": true, "stopped": false, "overruled": true} {
		if s := a.Assigned(t, w, name); (s.Desired == model.WantRunning && !s.Ended) != runs {
			t.Errorf("%s is assigned as %s, ended: %t; want it to run: %t", name, s.Desired, s.Ended, runs)
		}
	}
}
