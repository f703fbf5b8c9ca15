package services_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/core/fixture"
)

// Clients remember the addresses that they have looked up. So a published service drains before it ends: it leaves the
// feed at once, but its node keeps it running for its DrainFor.

// drainingService describes a service for deployHealthyServices.
type drainingService struct {
	Name        string
	DrainFor    time.Duration
	IsPublished bool
}

// deployHealthyServices deploys services into an instance, reports them as healthy, and waits for their entries. It
// returns their ids by name.
func deployHealthyServices(
	t *testing.T, node *fakeNode, instance *model.Instance, services ...drainingService,
) map[string]model.ServiceID {
	t.Helper()
	ids := map[string]model.ServiceID{}
	var reports []serviceReport
	for k, service := range services {
		input := webServiceIn(instance)
		if service.IsPublished {
			input = publishedWebServiceIn(instance)
		}
		input.Name, input.Port, input.DrainFor = service.Name, input.Port+k, &service.DrainFor
		deployed := deployService(t, node.server, input)
		ids[service.Name] = deployed.ID
		reports = append(reports, healthyReport(deployed))
	}
	node.reportServices(t, instance.ID, reports...)
	for _, service := range services {
		if service.IsPublished {
			fixture.WantEntries(t, node.server, service.Name, 1)
		}
	}
	return ids
}

// drainTimes holds how much longer a node must keep some services running, by name.
type drainTimes map[string]time.Duration

// fetchServiceDrainTimes returns what the server tells the node about those services that drain.
func (n *fakeNode) fetchServiceDrainTimes(t *testing.T) drainTimes {
	t.Helper()
	synctest.Wait()
	times := drainTimes{}
	for _, service := range n.fetchOnlyAssignment(t).Services {
		if service.Drain != 0 {
			times[service.Name] = service.Drain
		}
	}
	return times
}

// wayToEndAnInstance is a request that ends the processes of an instance on the node n1.
type wayToEndAnInstance struct {
	name        string
	request     func(*fixture.Server, model.InstanceID) error
	statusAfter model.InstanceStatus
}

func waysToEndAnInstance() []wayToEndAnInstance {
	return []wayToEndAnInstance{
		{
			name: "stop",
			request: func(server *fixture.Server, id model.InstanceID) error {
				_, _, err := server.Fleet.StopInstance(fixture.Ctx, id)
				return err
			},
			statusAfter: model.Stopping,
		},
		{
			name: "restart",
			request: func(server *fixture.Server, id model.InstanceID) error {
				_, _, err := server.Fleet.RestartInstance(fixture.Ctx, id)
				return err
			},
			statusAfter: model.Provisioning,
		},
		{
			name: "terminate",
			request: func(server *fixture.Server, id model.InstanceID) error {
				_, _, err := server.Fleet.TerminateInstance(fixture.Ctx, id)
				return err
			},
			statusAfter: model.Terminating,
		},
		{
			name: "drain of the node",
			request: func(server *fixture.Server, _ model.InstanceID) error {
				_, _, err := server.Fleet.DrainNode(fixture.Ctx, model.DrainNodeInput{ID: "n1", Deadline: new(time.Duration(0))})
				time.Sleep(base.DefaultSweepInterval) // the next sweep stops the instance
				return err
			},
			statusAfter: model.Stopping,
		},
	}
}

// An instance that is to end drains for the longest DrainFor of its published services, whose entries are withdrawn at
// once. Neither a second request nor a restart of the server moves the end of that drain. To drain is to keep running
// after leaving the discovery feed, for clients that still know the address.
func TestDrain_AnInstanceWaitsForItsSlowestPublishedService(t *testing.T) {
	t.Parallel()
	for _, way := range waysToEndAnInstance() { // stop, restart, terminate, and a drain of the node
		t.Run(way.name, func(t *testing.T) {
			setup := fixture.Setup{Dir: t.TempDir()}
			synctest.Test(t, func(t *testing.T) {
				server := fixture.Open(t, setup)
				node := joinNode(t, server, "n1")
				instance := launchRunningInstance(t, node)
				ids := deployHealthyServices(t, node, instance,
					drainingService{Name: "quick", DrainFor: 2 * time.Second, IsPublished: true},
					drainingService{Name: "slow", DrainFor: 7 * time.Second, IsPublished: true},
					drainingService{Name: "private", DrainFor: time.Minute, IsPublished: false})

				fixture.NoError(t, way.request(server, instance.ID))
				synctest.Wait()
				requestedAt := time.Now()
				fixture.Equal(t, "end of the drain", new(requestedAt.Add(7*time.Second)), server.View().Instance(instance.ID).DrainUntil)

				// During the drain, the entries are gone from the feed, that of "quick" first. The node is told the
				// time that is left for the whole instance, and no time for single services.
				time.Sleep(4 * time.Second)
				fixture.Equal(t, "entries in the feed", 0, len(fixture.Entries(t, server, anyName)))
				withdrawal := firstWithdrawalInChangeLog(t, server)
				wantReason := fmt.Sprintf("%s: its instance is %s", ids["quick"], way.statusAfter)
				fixture.Equal(t, "reason of the withdrawal", wantReason, withdrawal.Reason)
				if delay := withdrawal.At.Sub(requestedAt); delay > time.Second/2 {
					t.Errorf("the entry was withdrawn %s after the request, want at once", delay)
				}
				fixture.Equal(t, "drain left after 4 of 7 s", 3*time.Second, node.fetchOnlyAssignment(t).Drain)
				fixture.Equal(t, "services with a drain of their own", drainTimes{}, node.fetchServiceDrainTimes(t))

				// A second request and a restart of the server follow, while the clock stands still.
				_, _, err := server.Fleet.TerminateInstance(fixture.Ctx, instance.ID)
				fixture.NoError(t, err)
				restartServer(t, server, setup)
				node.reconnect(t)
				fixture.Equal(t, "drain left after the restart", 3*time.Second, node.fetchOnlyAssignment(t).Drain)

				time.Sleep(3 * time.Second)
				fixture.Equal(t, "drain left after 7 s", 0, node.fetchOnlyAssignment(t).Drain)
				wantConsistentChangeLog(t, server)
			})
		})
	}
}

// firstWithdrawalInChangeLog returns the first change that has deleted an entry of the feed.
func firstWithdrawalInChangeLog(t *testing.T, server *fixture.Server) *model.Change {
	t.Helper()
	_, changes := fixture.Replay(t, server, server.View().Head().Revision)
	for _, change := range changes {
		if change.Kind == model.KindRegistration && change.Deleted {
			return change
		}
	}
	t.Fatal("no entry was withdrawn")
	return nil
}

// An instance ends without a drain if each of its services is private (not in the discovery feed), has failed, or has a
// DrainFor of zero. To drain is to keep running after leaving the discovery feed, for clients that still know the
// address.
func TestDrain_AnInstanceEndsAtOnceIfNoServiceNeedsADrain(t *testing.T) {
	t.Parallel()
	for _, way := range waysToEndAnInstance() { // stop, restart, terminate, and a drain of the node
		t.Run(way.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				server := fixture.Open(t, fixture.Setup{})
				node := joinNode(t, server, "n1")
				instance := launchRunningInstance(t, node)
				private := deployService(t, server, webServiceIn(instance))
				input := publishedWebServiceIn(instance)
				input.Name, input.Port = "failed", 81
				failed := deployService(t, server, input)
				input.Name, input.Port, input.DrainFor = "no-drain", 82, new(time.Duration(0))
				withoutDrain := deployService(t, server, input)
				node.reportServices(t, instance.ID,
					healthyReport(private),
					fixture.ServiceReport(failed, model.ServiceFailed, model.HealthBad),
					healthyReport(withoutDrain))

				fixture.NoError(t, way.request(server, instance.ID))
				synctest.Wait()

				ending := fixture.WantStatus(t, server, instance.ID, way.statusAfter)
				fixture.Equal(t, "end of the drain", nil, ending.DrainUntil)
				fixture.Equal(t, "drain that the node is told of", 0, node.fetchOnlyAssignment(t).Drain)
			})
		})
	}
}

// The drain of a service begins with the first request that ends it. Later requests, to the service or to its instance,
// get only the time that is left. To drain is to keep running after leaving the discovery feed, for clients that still
// know the address.
func TestDrain_IsNotRenewedByLaterRequests(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server := fixture.Open(t, fixture.Setup{})
		node := joinNode(t, server, "n1")
		instance := launchRunningInstance(t, node)
		ids := deployHealthyServices(t, node, instance,
			drainingService{Name: "quick", DrainFor: 2 * time.Second, IsPublished: true},
			drainingService{Name: "slow", DrainFor: 7 * time.Second, IsPublished: true},
			drainingService{Name: "private", DrainFor: time.Minute, IsPublished: false})

		_, _, err := server.Services.StopService(fixture.Ctx, ids["slow"])
		fixture.NoError(t, err)
		fixture.Equal(t, "after the stop", drainTimes{"slow": 7 * time.Second}, node.fetchServiceDrainTimes(t))

		time.Sleep(time.Second)
		_, _, err = server.Services.RestartService(fixture.Ctx, ids["slow"])
		fixture.NoError(t, err)
		fixture.Equal(t, "after the restart", drainTimes{"slow": 6 * time.Second}, node.fetchServiceDrainTimes(t))

		// The instance waits for its slowest published service, which has 6 of its 7 s left.
		_, _, err = server.Fleet.StopInstance(fixture.Ctx, instance.ID)
		fixture.NoError(t, err)
		fixture.Equal(t, "drain of the instance", 6*time.Second, node.fetchOnlyAssignment(t).Drain)

		// The removal of "slow" does not renew its drain. For "quick", the removal is the first request to the service
		// itself, so it gets its whole 2 s.
		_, _, err = server.RemoveService(fixture.Ctx, ids["slow"])
		fixture.NoError(t, err)
		_, _, err = server.RemoveService(fixture.Ctx, ids["quick"])
		fixture.NoError(t, err)
		want := drainTimes{"quick": 2 * time.Second, "slow": 6 * time.Second}
		fixture.Equal(t, "after the removals", want, node.fetchServiceDrainTimes(t))
	})
}

// While a restarted instance drains (keeps running for clients that still know its address), its node reports two
// containers: the previous one, which still runs, and the next one. The statuses follow the next container, but a
// removal waits until the service has left the previous one.
func TestDrain_KeepsThePreviousAndTheNextContainerApart(t *testing.T) {
	t.Parallel()
	server := fixture.Open(t, fixture.Setup{})
	node := joinNode(t, server, "n1")
	instance := launchRunningInstance(t, node)
	web := deployService(t, server, publishedWebServiceIn(instance))
	node.reportServices(t, instance.ID, healthyReport(web))
	waitUntilPublished(t, server, "web")
	_, _, err := server.Fleet.RestartInstance(fixture.Ctx, instance.ID)
	fixture.NoError(t, err)
	previous := instanceReport{
		ID:         instance.ID,
		Machine:    instance.Machine, // as it was before the restart
		Generation: instance.Generation,
		Status:     model.Running,
	}
	// Without a Machine and a Generation, a report is about the newest container.
	next := instanceReport{ID: instance.ID, Status: model.Provisioning, Reason: "draining"}

	// The service is healthy in the previous container, but PENDING, because the next one does not run yet.
	previous.Services = []serviceReport{healthyReport(web)}
	node.sendReport(t, previous, next)
	wantService(t, server, web.ID, model.ServicePending, model.HealthBad)
	draining := fixture.WantStatus(t, server, instance.ID, model.Provisioning)
	if draining.DrainUntil == nil || draining.StatusReason != "draining" {
		t.Errorf("instance = %+v, want it draining", draining)
	}

	// The service is removed, but the previous container still has it.
	_, _, err = server.RemoveService(fixture.Ctx, web.ID)
	fixture.NoError(t, err)
	previous.Services = []serviceReport{fixture.ServiceReport(web, model.ServiceRemoving, model.HealthUnknown)}
	node.sendReport(t, previous, next)
	wantService(t, server, web.ID, model.ServiceRemoving, model.HealthUnknown)

	// The service has left the previous container.
	previous.Services = nil
	node.sendReport(t, previous, next)
	wantService(t, server, web.ID, model.ServiceRemoved, model.HealthUnknown)

	// The next container runs, and the previous one is gone.
	node.reportRunningWithoutServices(t, instance.ID)
	started := fixture.WantStatus(t, server, instance.ID, model.Running)
	fixture.Equal(t, "end of the drain after the start", nil, started.DrainUntil)
}

// Clients may still know an unhealthy service that was in the discovery feed earlier, so it drains: it keeps running
// for a while after a request to end it. One that was never in the feed does not. The server remembers that difference
// across a restart.
func TestDrain_AnUnhealthyServiceDrainsOnlyIfItWasEverPublished(t *testing.T) {
	t.Parallel()
	requests := []struct {
		name string
		send func(*fixture.Server, *model.Service) error
	}{
		{name: "stop", send: func(server *fixture.Server, service *model.Service) error {
			_, _, err := server.Services.StopService(fixture.Ctx, service.ID)
			return err
		}},
		{name: "restart", send: func(server *fixture.Server, service *model.Service) error {
			_, _, err := server.Services.RestartService(fixture.Ctx, service.ID)
			return err
		}},
		{name: "remove", send: func(server *fixture.Server, service *model.Service) error {
			_, _, err := server.RemoveService(fixture.Ctx, service.ID)
			return err
		}},
		{name: "stop of its instance", send: func(server *fixture.Server, service *model.Service) error {
			_, _, err := server.Fleet.StopInstance(fixture.Ctx, service.InstanceID)
			return err
		}},
	}
	histories := []struct {
		name         string
		wasPublished bool
		wantDrain    time.Duration
	}{
		{name: "never published", wasPublished: false, wantDrain: 0},
		{name: "once published", wasPublished: true, wantDrain: model.DefaultDrainFor},
	}
	for _, request := range requests {
		for _, history := range histories {
			t.Run(request.name+", "+history.name, func(t *testing.T) {
				setup := fixture.Setup{Dir: t.TempDir()}
				synctest.Test(t, func(t *testing.T) {
					server := fixture.Open(t, setup)
					node := joinNode(t, server, "n1")
					instance := launchRunningInstance(t, node)
					// Enters the feed only while healthy.
					web := deployService(t, server, publishedWebServiceIn(instance))
					if history.wasPublished {
						node.reportServices(t, instance.ID, healthyReport(web))
						wantOnlyEntryInFeed(t, server, "web")
					}
					node.reportServices(t, instance.ID, fixture.ServiceReport(web, model.ServiceRunning, model.HealthBad))
					wantEmptyFeed(t, server)
					restartServer(t, server, setup)
					node.reconnect(t)

					fixture.NoError(t, request.send(server, web))

					assignment := node.fetchOnlyAssignment(t)
					// A request to the instance drains the instance, and any other request drains the service.
					drain := max(assignment.Drain, assignment.Services[0].Drain)
					fixture.Equal(t, "drain of the service or its instance", history.wantDrain, drain)
				})
			})
		}
	}
}
