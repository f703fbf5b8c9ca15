package nodesync_test

import (
	"slices"
	"testing"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/core/fixture"
	"github.com/muster-cloud/muster/server/store"
)

// A restored server learns from a node's first report what has happened to services since the backup. It does so even
// if an operator has restarted or terminated their instances before that report. Here the server takes over a service's
// newer generation (the count of its starts), and corrects an id that it has issued twice.
func TestRestore_LearnsOfServicesWhoseInstancesHaveChanged(t *testing.T) {
	t.Parallel()
	setup := fixture.Setup{Dir: t.TempDir()}
	server := fixture.Open(t, setup)
	agent := joinAgent(t, server, "n1")
	toRestart, toTerminate := launchOnNode(t, server, "n1"), launchOnNode(t, server, "n1")
	agent.startAssignedInstances(t, server)
	inBackup := deployService(t, server, serviceSpec{Name: "in-backup", Instance: toRestart})
	agent.startAssignedServices(t, server)
	server.Stop()
	restoreBackup := backUpDatabase(t, setup.Dir)

	// After the backup, that service is restarted as generation 2, and another is deployed.
	server = fixture.Open(t, setup)
	agent.reconnect(t, server)
	_, _, err := server.Services.RestartService(fixture.Ctx, inBackup.ID)
	fixture.NoError(t, err)
	afterBackup := deployService(t, server, serviceSpec{Name: "after-backup", Instance: toTerminate})
	agent.startAssignedServices(t, server)
	server.Stop()

	// The restored server knows of neither change, so it issues the id of "after-backup" again. The operator then
	// restarts one instance and terminates the other.
	restoreBackup()
	server = fixture.Open(t, setup)
	agent.reconnect(t, server) // says nothing yet about what runs
	afterRestore := deployService(t, server, serviceSpec{Name: "after-restore", Instance: toRestart})
	fixture.Equal(t, "id issued after the restore", afterBackup.ID, afterRestore.ID)
	_, _, err = server.Fleet.RestartInstance(fixture.Ctx, toRestart.ID)
	fixture.NoError(t, err)
	_, _, err = server.Fleet.TerminateInstance(fixture.Ctx, toTerminate.ID)
	fixture.NoError(t, err)

	agent.reportWhatRuns(t, server)

	restarted := agent.fetchService(t, server, "in-backup")
	fixture.Equal(t, "id of the restarted service", inBackup.ID, restarted.ID)
	fixture.Equal(t, "generation of the restarted service", 2, restarted.Generation)
	if id := agent.fetchService(t, server, "after-restore").ID; id == afterBackup.ID {
		t.Errorf("after-restore still has the id %s, under which the node runs after-backup", id)
	}
}

// After the backup, an operator starts one service, removes another and deploys a third. The restore undoes none of
// that, and a new service does not get the node port of the third.
func TestRestore_LeavesServicesAsTheyRun(t *testing.T) {
	t.Parallel()
	setup := fixture.Setup{Dir: t.TempDir()}
	server := fixture.Open(t, setup)
	agent := joinAgent(t, server, "n1")
	instance := launchOnNode(t, server, "n1")
	agent.startAssignedInstances(t, server)
	deployService(t, server, serviceSpec{Name: "untouched", Instance: instance, PublishedPort: 8001})
	started := deployService(t, server, serviceSpec{Name: "started", Instance: instance, PublishedPort: 8002})
	removed := deployService(t, server, serviceSpec{Name: "removed", Instance: instance, PublishedPort: 8003})
	agent.startAssignedServices(t, server)
	_, _, err := server.Services.StopService(fixture.Ctx, started.ID) // so the backup has it as stopped
	fixture.NoError(t, err)
	server.Stop()
	restoreBackup := backUpDatabase(t, setup.Dir)

	// After the backup, one service is started, one is removed, and a third is deployed.
	server = fixture.Open(t, setup)
	agent.reconnect(t, server)
	_, _, err = server.Services.StartService(fixture.Ctx, started.ID)
	fixture.NoError(t, err)
	_, _, err = server.RemoveService(fixture.Ctx, removed.ID)
	fixture.NoError(t, err)
	third := deployService(t, server, serviceSpec{Name: "third", Instance: instance, PublishedPort: 8004})
	agent.startAssignedServices(t, server)
	agent.deleteService(removed.ID) // the agent carries out the removal
	server.Stop()

	// After the restore, a new service is deployed before the agent reports what runs.
	restoreBackup()
	fixture.NoError(t, store.BeginEpoch(fixture.Ctx, setup.Dir, "restored")) // as the command to restore does
	server = fixture.Open(t, setup)
	added := deployService(t, server, serviceSpec{Name: "new", Instance: instance, PublishedPort: 8005})
	agent.reportWhatRuns(t, server)

	if added.Publish.Port == third.Publish.Port {
		t.Errorf("the new service has the node port %d, which the third still uses", added.Publish.Port)
	}
	fixture.Equal(t, "untouched is to run", true, isToRun(agent.fetchService(t, server, "untouched")))
	fixture.Equal(t, "started is to run", true, isToRun(agent.fetchService(t, server, "started")))
	fixture.Equal(t, "new is to run", true, isToRun(agent.fetchService(t, server, "new")))
	fixture.Equal(t, "removed is to run", false, isToRun(agent.fetchService(t, server, "removed")))
}

// An agent stores the last order for each service, to run or to stop, on its disk, and reports it even after its own
// restart, when it knows no status yet. Those orders win over the backup, but not over an order that was given after
// the restore.
func TestRestore_FollowsTheOrdersThatTheAgentHasStored(t *testing.T) {
	t.Parallel()
	setup := fixture.Setup{Dir: t.TempDir()}
	server := fixture.Open(t, setup)
	agent := joinAgent(t, server, "n1")
	instance := launchOnNode(t, server, "n1")
	agent.startAssignedInstances(t, server)
	deployService(t, server, serviceSpec{Name: "untouched", Instance: instance})
	started := deployService(t, server, serviceSpec{Name: "started", Instance: instance})
	stopped := deployService(t, server, serviceSpec{Name: "stopped", Instance: instance})
	restarted := deployService(t, server, serviceSpec{Name: "restarted", Instance: instance})
	agent.startAssignedServices(t, server)
	_, _, err := server.Services.StopService(fixture.Ctx, started.ID) // so the backup has it as stopped
	fixture.NoError(t, err)
	server.Stop()
	restoreBackup := backUpDatabase(t, setup.Dir)

	// After the backup, one service is started, and two are stopped.
	server = fixture.Open(t, setup)
	agent.reconnect(t, server)
	_, _, err = server.Services.StartService(fixture.Ctx, started.ID)
	fixture.NoError(t, err)
	_, _, err = server.Services.StopService(fixture.Ctx, stopped.ID)
	fixture.NoError(t, err)
	_, _, err = server.Services.StopService(fixture.Ctx, restarted.ID)
	fixture.NoError(t, err)
	agent.startAssignedServices(t, server) // also stores the orders to stop
	server.Stop()

	// After the restore, one of those two is restarted before the agent reports.
	restoreBackup()
	fixture.NoError(t, store.BeginEpoch(fixture.Ctx, setup.Dir, "restored")) // as the command to restore does
	server = fixture.Open(t, setup)
	_, _, err = server.Services.RestartService(fixture.Ctx, restarted.ID)
	fixture.NoError(t, err)
	agent.forgetAllButStoredOrders() // the agent restarts
	agent.reportWhatRuns(t, server)

	fixture.Equal(t, "untouched is to run", true, isToRun(agent.fetchService(t, server, "untouched")))
	fixture.Equal(t, "started is to run", true, isToRun(agent.fetchService(t, server, "started")))
	fixture.Equal(t, "stopped is to run", false, isToRun(agent.fetchService(t, server, "stopped")))
	fixture.Equal(t, "restarted is to run", true, isToRun(agent.fetchService(t, server, "restarted")))
}

type serviceSpec struct {
	Name          string
	Instance      *model.Instance
	PublishedPort int // a port in the instance, for which the server chooses a node port; 0: none
}

func deployService(t *testing.T, server *fixture.Server, spec serviceSpec) *model.Service {
	t.Helper()
	input := model.DeployServiceInput{Name: spec.Name, InstanceID: &spec.Instance.ID, Command: []string{"serve"}}
	if spec.PublishedPort != 0 {
		input.Port, input.Publish = spec.PublishedPort, &model.Published{Protocol: model.TCP}
	}
	service, _, err := server.Services.DeployService(fixture.Ctx, input)
	fixture.NoError(t, err)
	return service
}

// startAssignedServices fetches the assignments, stores the order for each service, and reports all as healthy.
func (a *lastingAgent) startAssignedServices(t *testing.T, server *fixture.Server) {
	t.Helper()
	a.RunServices(t, server)
}

// fetchService returns the assignment of the service with a name, which must have one.
func (a *lastingAgent) fetchService(t *testing.T, server *fixture.Server, name string) *model.ServiceAssignment {
	t.Helper()
	return a.Assigned(t, server, name)
}

// deleteService leaves a service out of the agent's next reports.
func (a *lastingAgent) deleteService(id model.ServiceID) {
	isDeleted := func(service model.ServiceReportInput) bool { return service.ID == id }
	for k := range a.Machines {
		machine := &a.Machines[k]
		machine.Services = slices.DeleteFunc(machine.Services, isDeleted)
	}
}

// forgetAllButStoredOrders restarts the agent: it loses its assignments, and the status of each service.
func (a *lastingAgent) forgetAllButStoredOrders() {
	a.Desired = &model.Assignments{}
	for _, machine := range a.Machines {
		for k := range machine.Services {
			machine.Services[k].Status = model.ServicePending
		}
	}
}

func isToRun(service *model.ServiceAssignment) bool {
	return service.Desired == model.WantRunning && !service.Ended
}
