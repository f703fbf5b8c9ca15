package registry_test

import (
	"slices"
	"testing"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/store"
)

// runServices makes the agent run the assigned services, and reports them.
func (a *agentOf) runServices(t *testing.T, w *world) {
	t.Helper()
	a.fetches(t, w)
	for _, i := range a.desired.Instances {
		for k := range a.machines {
			if m := &a.machines[k]; m.Machine == i.Machine {
				m.Services = nil
				for _, s := range i.Services {
					m.Services = append(m.Services, model.ServiceReportInput{
						ID: s.ID, Generation: s.Generation, Status: model.ServiceRunning, Health: model.HealthOK, Record: s.Record,
					})
				}
			}
		}
	}
	a.reports(t, w)
}

func (a *agentOf) assigned(t *testing.T, w *world, name string) *model.ServiceAssignment {
	t.Helper()
	a.fetches(t, w)
	for _, i := range a.desired.Instances {
		for _, s := range i.Services {
			if s.Name == name {
				return s
			}
		}
	}
	t.Fatalf("%s is not assigned", name)
	return nil
}

// TestRestore_ServicesOfInstancesThatChange restores a database while a node runs services of the lost history. Before
// the node reports them, an operator restarts one of their instances and terminates the other.
func TestRestore_ServicesOfInstancesThatChange(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	w := open(t, setup{dir: dir})
	a := &agentOf{node: w.join(t, "a", 4, 4096)}
	first, second := w.launch(t, launch(model.Nano)), w.launch(t, launch(model.Nano))
	a.fetches(t, w)
	a.reports(t, w)
	deploy := func(name string, in *model.Instance) *model.Service {
		s, _, err := w.DeployService(ctx, model.DeployServiceInput{Name: name, InstanceID: &in.ID, Command: []string{"x"}})
		if err != nil {
			t.Fatal(err)
		}
		return s
	}
	kept := deploy("kept", first)
	a.runServices(t, w)
	w.stop()
	putBack := snapshot(t, dir)

	w = open(t, setup{dir: dir})
	w.returns(t, a.node)
	if _, _, err := w.RestartService(ctx, kept.ID); err != nil {
		t.Fatal(err)
	}
	lost := deploy("lost", second)
	a.runServices(t, w)
	w.stop()

	putBack()
	w = open(t, setup{dir: dir})
	w.returns(t, a.node)
	again := deploy("again", first)
	if again.ID != lost.ID {
		t.Fatalf("the server issues %s, want %s: it cannot know better", again.ID, lost.ID)
	}
	if _, _, err := w.RestartInstance(ctx, first.ID); err != nil {
		t.Fatal(err)
	}
	if _, _, err := w.TerminateInstance(ctx, second.ID); err != nil {
		t.Fatal(err)
	}
	a.reports(t, w)
	if s := a.assigned(t, w, "kept"); s.ID != kept.ID || s.Generation != 2 {
		t.Errorf("the restarted service is assigned as %s, generation %d, want 2", s.ID, s.Generation)
	}
	if s := a.assigned(t, w, "again"); s.ID == lost.ID {
		t.Errorf("the new service has the id %s, which a service of the lost history still has on the node", s.ID)
	}
}

// After the backup, an operator starts one service, removes another and deploys a third. The restore undoes none of
// that, and a new service does not get the node port of the third.
func TestRestore_LeavesServicesAsTheyRun(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	w := open(t, setup{dir: dir})
	a := &agentOf{node: w.join(t, "a", 4, 4096)}
	host := w.launch(t, launch(model.Nano))
	a.fetches(t, w)
	a.reports(t, w)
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
		return must(w.DeployService(ctx, model.DeployServiceInput{
			Name: name, InstanceID: &host.ID, Command: []string{"x"}, Port: port, Publish: &model.Published{Protocol: model.TCP},
		}))
	}
	kept, started, removed := deploy("kept"), deploy("started"), deploy("removed")
	a.runServices(t, w)
	must(w.StopService(ctx, started.ID))
	w.stop()
	putBack := snapshot(t, dir)

	w = open(t, setup{dir: dir})
	w.returns(t, a.node)
	must(w.StartService(ctx, started.ID))
	must(w.RemoveService(ctx, removed.ID))
	younger := deploy("younger")
	a.runServices(t, w)
	m := &a.machines[0]
	m.Services = slices.DeleteFunc(m.Services, func(s model.ServiceReportInput) bool { return s.ID == removed.ID })
	w.stop()

	putBack()
	if err := store.BeginEpoch(ctx, dir, "restored"); err != nil {
		t.Fatal(err)
	}
	w = open(t, setup{dir: dir})
	if s := deploy("new"); s.Publish.Port == younger.Publish.Port {
		t.Errorf("the new service has port %d of a service that runs on the node", s.Publish.Port)
	}
	a.reports(t, w)
	for name, runs := range map[string]bool{kept.Name: true, started.Name: true, "new": true, removed.Name: false} {
		if s := a.assigned(t, w, name); (s.Desired == model.WantRunning && !s.Ended) != runs {
			t.Errorf("%s is assigned as %s, ended: %t; want it to run: %t", name, s.Desired, s.Ended, runs)
		}
	}
}

// An agent that has restarted knows its services only from their records.
func TestRestore_LeavesServicesAsTheirRecordsSay(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	w := open(t, setup{dir: dir})
	a := &agentOf{node: w.join(t, "a", 4, 4096)}
	host := w.launch(t, launch(model.Nano))
	a.fetches(t, w)
	a.reports(t, w)
	must := func(s *model.Service, _ int64, err error) model.ServiceID {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return s.ID
	}
	deploy := func(name string) model.ServiceID {
		return must(w.DeployService(ctx, model.DeployServiceInput{Name: name, InstanceID: &host.ID, Command: []string{"x"}}))
	}
	deploy("kept")
	started, stopped, overruled := deploy("started"), deploy("stopped"), deploy("overruled")
	a.runServices(t, w)
	must(w.StopService(ctx, started))
	w.stop()
	putBack := snapshot(t, dir)

	w = open(t, setup{dir: dir})
	w.returns(t, a.node)
	must(w.StartService(ctx, started))
	must(w.StopService(ctx, stopped))
	must(w.StopService(ctx, overruled))
	a.runServices(t, w)
	w.stop()

	putBack()
	if err := store.BeginEpoch(ctx, dir, "restored"); err != nil {
		t.Fatal(err)
	}
	w = open(t, setup{dir: dir})
	must(w.RestartService(ctx, overruled))
	a.desired = &model.Assignments{}
	for k := range a.machines[0].Services {
		a.machines[0].Services[k].Status = model.ServicePending
	}
	a.reports(t, w)
	for name, runs := range map[string]bool{"kept": true, "started": true, "stopped": false, "overruled": true} {
		if s := a.assigned(t, w, name); (s.Desired == model.WantRunning && !s.Ended) != runs {
			t.Errorf("%s is assigned as %s, ended: %t; want it to run: %t", name, s.Desired, s.Ended, runs)
		}
	}
}
