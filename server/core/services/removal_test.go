package services_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/core"
	"github.com/muster-cloud/muster/server/core/fixture"
)

// webServiceWithOwnInstance returns the input that deploys the service web, and launches an instance for it.
func webServiceWithOwnInstance() model.DeployServiceInput {
	return model.DeployServiceInput{Name: "web", Type: new(model.Nano), Command: []string{"httpd"}, Port: 80}
}

// publishedWebServiceWithOwnInstance is like webServiceWithOwnInstance, but also asks for an entry in the feed.
func publishedWebServiceWithOwnInstance() model.DeployServiceInput {
	input := webServiceWithOwnInstance()
	input.RegisterWhenStable = []model.RegistrationSpec{{Cluster: "prod", Protocol: "http"}}
	return input
}

// reportStartedAndHealthy reports that the instance of a service has started, and then that the service is healthy.
func (n *fakeNode) reportStartedAndHealthy(t *testing.T, service *model.Service) {
	t.Helper()
	n.reportRunningWithoutServices(t, service.InstanceID)
	n.reportServices(t, service.InstanceID, healthyReport(service))
}

// staySilentUntilPruned lets virtual time pass without heartbeats, until the server has dropped the node.
func (n *fakeNode) staySilentUntilPruned(t *testing.T) {
	t.Helper()
	time.Sleep(10 * time.Minute)
	if node := n.server.View().LiveNode(string(n.ID)); node != nil {
		t.Fatalf("the silent node is %s, want it pruned", node.Status)
	}
}

// returnWithRunningInstance registers a pruned node again, which still runs an instance. It returns the containers that
// the server tells the node to remove.
func (n *fakeNode) returnWithRunningInstance(t *testing.T, id model.InstanceID) (containersToRemove []string) {
	t.Helper()
	instance := n.server.View().Instance(id)
	input := nodeRegistration(string(n.ID))
	input.UID, input.Incarnation, input.Epoch = &n.UID, n.Incarnation+1, n.server.Insight.ServerInfo().Epoch
	input.Instances = []instanceReport{{
		ID:         id,
		Machine:    instance.Machine,
		Generation: instance.Generation,
		Epoch:      input.Epoch,
		Status:     model.Running,
	}}
	registered, err := n.server.NodeSync.RegisterNode(fixture.Ctx, input)
	fixture.NoError(t, err)
	n.Node, n.sentReports = registered.Node, 0
	return registered.Remove
}

// Removing a service also terminates the instance that was launched for it. If the service is published, its instance
// keeps running until the service has drained and ended. To drain is to keep running after leaving the discovery feed,
// for clients that still know the address.
func TestRemoveService_DrainsBeforeItsOwnInstanceIsTerminated(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	node := joinNode(t, server, "n1")
	web := deployService(t, server, publishedWebServiceWithOwnInstance())
	node.reportStartedAndHealthy(t, web)
	waitUntilPublished(t, server, "web")

	_, _, err := server.RemoveService(fixture.Ctx, web.ID)
	fixture.NoError(t, err)
	node.reportServices(t, web.InstanceID, fixture.ServiceReport(web, model.ServiceStopping, model.HealthUnknown))
	fixture.WantStatus(t, server, web.InstanceID, model.Running)

	node.reportRunningWithoutServices(t, web.InstanceID) // the service has ended
	fixture.WantStatus(t, server, web.InstanceID, model.Terminating)
	fixture.Equal(t, "status of the service", model.ServiceRemoved, server.Service(web.ID).Status)
	wantConsistentChangeLog(t, server)
}

// The instance of a service may vanish while that service drains for its removal. The instance is then TERMINATED, as
// was planned, and does not stay behind as FAILED. To drain is to keep running after leaving the discovery feed, for
// clients that still know the address.
func TestRemoveService_TerminatesItsOwnInstanceThatVanishesDuringTheDrain(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	node := joinNode(t, server, "n1")
	web := deployService(t, server, publishedWebServiceWithOwnInstance())
	node.reportStartedAndHealthy(t, web)
	waitUntilPublished(t, server, "web")
	_, _, err := server.RemoveService(fixture.Ctx, web.ID)
	fixture.NoError(t, err)
	fixture.WantStatus(t, server, web.InstanceID, model.Running)

	node.reportNoInstances(t) // the instance vanishes
	wantService(t, server, web.ID, model.ServiceRemoved, model.HealthUnknown)

	node.reportNoInstances(t) // confirms the termination that the removal has begun
	fixture.WantStatus(t, server, web.InstanceID, model.Terminated)
	wantConsistentChangeLog(t, server)
}

// A service that is not in the discovery feed has no clients to wait for, so it ends together with the instance that
// was launched for it. One report must complete both, because the agent has no further change to report.
func TestRemoveService_OneReportCompletesItAndItsOwnInstance(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	node := joinNode(t, server, "n1")
	web := deployService(t, server, webServiceWithOwnInstance()) // asks for no entry in the feed
	node.reportStartedAndHealthy(t, web)
	_, _, err := server.RemoveService(fixture.Ctx, web.ID)
	fixture.NoError(t, err)
	fixture.WantStatus(t, server, web.InstanceID, model.Terminating)

	node.reportNoInstances(t)

	wantService(t, server, web.ID, model.ServiceRemoved, model.HealthUnknown)
	fixture.WantStatus(t, server, web.InstanceID, model.Terminated)
	wantConsistentChangeLog(t, server)
}

// The process of a service may still run on a node that is gone. So its removal waits, and the node is told of it when
// it returns.
func TestRemoveService_WaitsUntilItsNodeReturns(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server := fixture.Open(t, fixture.Setup{})
		node := joinNode(t, server, "n1")
		instance := launchRunningInstance(t, node)
		web := deployService(t, server, webServiceIn(instance))
		node.reportServices(t, instance.ID, healthyReport(web))
		node.staySilentUntilPruned(t) // without heartbeats, the server drops the node

		removing, _, err := server.RemoveService(fixture.Ctx, web.ID)
		fixture.NoError(t, err)
		fixture.Equal(t, "status while the node is gone", model.ServiceRemoving, removing.Status)

		node.returnWithRunningInstance(t, instance.ID)
		assigned := node.fetchOnlyAssignment(t).Services
		if len(assigned) != 1 || assigned[0].Desired != model.WantTerminated {
			t.Fatalf("assigned services = %+v, want web, to be terminated", assigned)
		}

		node.reportRunningWithoutServices(t, instance.ID) // confirms the removal
		wantService(t, server, web.ID, model.ServiceRemoved, model.HealthUnknown)
		wantConsistentChangeLog(t, server)
	})
}

// A service with an instance of its own does not wait for a node that is gone (pruned after a long silence), because
// that instance is terminated, too. If the node returns, it is told to remove the whole container.
func TestRemoveService_WithItsOwnInstanceDoesNotWaitForANodeThatIsGone(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		name           string
		isRemovedFirst bool
	}{
		{name: "removed before the node is pruned", isRemovedFirst: true},
		{name: "removed after the node is pruned", isRemovedFirst: false},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				server := fixture.Open(t, fixture.Setup{})
				node := joinNode(t, server, "n1")
				web := deployService(t, server, publishedWebServiceWithOwnInstance())
				node.reportStartedAndHealthy(t, web)

				if test.isRemovedFirst {
					_, _, err := server.RemoveService(fixture.Ctx, web.ID)
					fixture.NoError(t, err)
					wantService(t, server, web.ID, model.ServiceRemoving, model.HealthUnknown)
					node.staySilentUntilPruned(t)
				} else {
					node.staySilentUntilPruned(t)
					_, _, err := server.RemoveService(fixture.Ctx, web.ID)
					fixture.NoError(t, err)
				}
				wantService(t, server, web.ID, model.ServiceRemoved, model.HealthUnknown)
				instance := fixture.WantStatus(t, server, web.InstanceID, model.Terminated)

				containersToRemove := node.returnWithRunningInstance(t, instance.ID)
				fixture.Equal(t, "containers to remove", []string{instance.Machine}, containersToRemove)
				fixture.WantStatus(t, server, instance.ID, model.Terminated)
				wantConsistentChangeLog(t, server)
			})
		})
	}
}

// After a restart of an instance, its node can have two containers for it. A removal is complete only when the service
// is in neither.
func TestRemoveService_WaitsUntilNoContainerHasTheService(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	node := joinNode(t, server, "n1")
	instance := launchRunningInstance(t, node)
	web := deployService(t, server, webServiceIn(instance))
	node.reportServices(t, instance.ID, healthyReport(web))
	_, _, err := server.Fleet.RestartInstance(fixture.Ctx, instance.ID)
	fixture.NoError(t, err)
	node.sendReport(t, instanceReport{ID: instance.ID, Status: model.Failed}) // the new container fails
	_, _, err = server.RemoveService(fixture.Ctx, web.ID)
	fixture.NoError(t, err)
	previousWithoutWeb := instanceReport{
		ID:         instance.ID,
		Machine:    instance.Machine, // as it was before the restart
		Generation: instance.Generation,
		Status:     model.Failed,
	}
	// Without a Machine and a Generation, a report is about the newest container.
	presentWithWeb := instanceReport{
		ID:       instance.ID,
		Status:   model.Failed,
		Services: []serviceReport{fixture.ServiceReport(web, model.ServiceRemoving, model.HealthUnknown)},
	}

	node.sendReport(t, previousWithoutWeb, presentWithWeb)
	wantService(t, server, web.ID, model.ServiceRemoving, model.HealthUnknown)

	node.sendReport(t, previousWithoutWeb)
	wantService(t, server, web.ID, model.ServiceRemoved, model.HealthUnknown)
	wantConsistentChangeLog(t, server)
}

// If a node has lost an instance, a report without that instance confirms the removal of its service.
func TestRemoveService_CompletesIfItsInstanceHasVanished(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	node := joinNode(t, server, "n1")
	instance := launchRunningInstance(t, node)
	web := deployService(t, server, webServiceIn(instance))
	node.reportNoInstances(t) // the node loses the instance
	fixture.WantStatus(t, server, instance.ID, model.Failed)

	_, _, err := server.RemoveService(fixture.Ctx, web.ID)
	fixture.NoError(t, err)
	wantService(t, server, web.ID, model.ServiceRemoving, model.HealthUnknown)

	node.reportNoInstances(t)
	wantService(t, server, web.ID, model.ServiceRemoved, model.HealthUnknown)
}

// The record of a removed service is deleted after TerminatedTTL. If the service has ended with its instance, both
// records are due at the same moment, and both are deleted.
func TestRemoveService_ItsRecordIsDeletedAfterTheRetention(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const retention = time.Minute
		server := fixture.Open(t, fixture.Setup{Opts: core.Options{TerminatedTTL: retention}})
		node := joinNode(t, server, "n1")
		instance := launchRunningInstance(t, node)
		input := webServiceIn(instance)
		late := deployService(t, server, input)
		input.Name, input.Port = "early", 81
		early := deployService(t, server, input)

		// One service is removed now, and the other ends with the instance half a retention later.
		_, _, err := server.RemoveService(fixture.Ctx, early.ID)
		fixture.NoError(t, err)
		// The report lacks "early", which confirms its removal.
		node.reportServices(t, instance.ID, healthyReport(late))
		time.Sleep(retention / 2)
		_, _, err = server.Fleet.TerminateInstance(fixture.Ctx, instance.ID)
		fixture.NoError(t, err)
		node.reportNoInstances(t) // confirms the termination
		wantService(t, server, late.ID, model.ServiceRemoved, model.HealthUnknown)

		// The retention of "early" has passed, with 5 s for the periodic cleanup. That of "late" has not.
		time.Sleep(retention/2 + 5*time.Second)
		fixture.Equal(t, "record of the early service", nil, server.Service(early.ID))
		wantService(t, server, late.ID, model.ServiceRemoved, model.HealthUnknown)

		time.Sleep(retention / 2)
		fixture.Equal(t, "record of the late service", nil, server.Service(late.ID))
		fixture.Equal(t, "record of the instance", nil, server.View().Instance(instance.ID))
		wantConsistentChangeLog(t, server)
	})
}
