package services_test

import (
	"testing"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/core/fixture"
)

// A request to deploy, stop, start or remove a service gives it a temporary status, such as STOPPING. The final status
// follows only when the node reports that it has done the work.
func TestService_ReachesEachStatusWhenItsNodeConfirmsIt(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	node := joinNode(t, server, "n1")
	instance := launchRunningInstance(t, node)

	// Deploy.
	web := deployService(t, server, webServiceIn(instance))
	wantService(t, server, web.ID, model.ServiceDeploying, model.HealthUnknown)
	assignments, err := server.NodeSync.Assignments(fixture.Ctx, node.UID, node.Incarnation)
	fixture.NoError(t, err)
	fixture.Equal(t, "revision of the node's assignments", web.Revision, assignments.DesiredRevision)
	fixture.Equal(t, "assigned services", 1, len(node.fetchOnlyAssignment(t).Services))
	node.reportServices(t, instance.ID, healthyReport(web))
	running := wantService(t, server, web.ID, model.ServiceRunning, model.HealthOK)
	if running.PID == nil || running.StartedAt == nil {
		t.Errorf("service = %+v, want a PID and the time of its start", running)
	}

	// Stop.
	_, _, err = server.Services.StopService(fixture.Ctx, web.ID)
	fixture.NoError(t, err)
	wantService(t, server, web.ID, model.ServiceStopping, model.HealthUnknown)
	node.reportServices(t, instance.ID, healthyReport(web)) // the process still runs
	wantService(t, server, web.ID, model.ServiceStopping, model.HealthUnknown)
	stoppedReport := fixture.ServiceReport(web, model.ServiceStopped, model.HealthUnknown)
	node.reportServices(t, instance.ID, stoppedReport)
	wantService(t, server, web.ID, model.ServiceStopped, model.HealthUnknown)

	// Start. That raises the service's generation, the count of its starts. A repetition of the last report is about
	// the previous generation, and is ignored.
	web, _, err = server.Services.StartService(fixture.Ctx, web.ID)
	fixture.NoError(t, err)
	fixture.Equal(t, "generation", 2, web.Generation)
	node.reportServices(t, instance.ID, stoppedReport)
	wantService(t, server, web.ID, model.ServiceDeploying, model.HealthUnknown)
	node.reportServices(t, instance.ID, healthyReport(web))

	// Remove.
	_, _, err = server.RemoveService(fixture.Ctx, web.ID)
	fixture.NoError(t, err)
	node.reportServices(t, instance.ID, healthyReport(web)) // the node still has the service
	wantService(t, server, web.ID, model.ServiceRemoving, model.HealthUnknown)
	node.reportRunningWithoutServices(t, instance.ID)
	wantService(t, server, web.ID, model.ServiceRemoved, model.HealthUnknown)
	_, _, err = server.Services.StartService(fixture.Ctx, web.ID)
	fixture.WantCode(t, err, model.NotFound)
	wantConsistentChangeLog(t, server)
}

// A service is PENDING while its instance is stopped, is deployed again when the instance starts, and is removed when
// the instance is terminated. A restart of the server in between changes nothing.
func TestService_FollowsItsInstance(t *testing.T) {
	t.Parallel()
	setup := fixture.Setup{Dir: t.TempDir()}
	server := fixture.Open(t, setup)
	node := joinNode(t, server, "n1")
	instance := launchRunningInstance(t, node)
	web := deployService(t, server, webServiceIn(instance))
	node.reportServices(t, instance.ID, healthyReport(web))

	// The instance stops, and then takes no new service.
	_, _, err := server.Fleet.StopInstance(fixture.Ctx, instance.ID)
	fixture.NoError(t, err)
	wantService(t, server, web.ID, model.ServicePending, model.HealthBad)
	node.sendReport(t, instanceReport{ID: instance.ID, Status: model.Stopped})
	other := model.DeployServiceInput{InstanceID: &instance.ID, Name: "other", Command: []string{"x"}}
	_, _, err = server.Services.DeployService(fixture.Ctx, other)
	fixture.WantCode(t, err, model.Conflict)
	fixture.WantText(t, err, "muster instance start")

	// The instance starts.
	_, _, err = server.Fleet.StartInstance(fixture.Ctx, instance.ID)
	fixture.NoError(t, err)
	node.reportRunningWithoutServices(t, instance.ID)
	before := wantService(t, server, web.ID, model.ServiceDeploying, model.HealthUnknown)

	// The server restarts. The service is loaded unchanged, with an empty Env rather than nil. The revision of the
	// node's assignments is still that of the last order, to the instance or to the service.
	restartServer(t, server, setup)
	after := server.Service(web.ID)
	if after == nil || after.Revision != before.Revision || after.Status != before.Status || after.Env == nil {
		t.Fatalf("service after the restart = %+v, want %+v", after, before)
	}
	lastAssigned := max(server.View().Instance(instance.ID).DesiredRevision, before.DesiredRevision)
	fixture.Equal(t, "revision of the node's assignments", lastAssigned, server.Fleet.DesiredRevision(node.Node))
	node.reconnect(t)

	// The instance is terminated.
	_, _, err = server.Fleet.TerminateInstance(fixture.Ctx, instance.ID)
	fixture.NoError(t, err)
	wantService(t, server, web.ID, model.ServicePending, model.HealthBad)
	node.reportNoInstances(t) // confirms the termination
	wantService(t, server, web.ID, model.ServiceRemoved, model.HealthUnknown)
	wantConsistentChangeLog(t, server)
}
