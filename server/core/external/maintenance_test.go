package external_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/internal/test/outside"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/problemcode"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/base/watch"
	"github.com/muster-cloud/muster/server/core/fixture"
)

// A service in maintenance leaves the feed, is IDLE in every view, and raises no problem, although its checks go on. A
// maintenance with a duration ends by itself.
func TestMaintenance_WithdrawsAServiceAndHidesItsProblem(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const duration = time.Minute
		server, hosts := openWithSimulatedHosts(t)
		watcher := watchHealth(t, server, model.HealthFilter{})
		failed := register(t, server, tcpCheckedDB(hostA))
		healthy := register(t, server, tcpCheckedDB(hostB))
		watcherOfName := watchHealth(t, server, model.HealthFilter{ServiceID: new(model.ServiceID("db"))})
		time.Sleep(time.Second)
		hosts.Set(outside.Refuses, hostA)
		time.Sleep(checkInterval)
		wantProblems(t, server, problemcode.ServiceUnhealthy)

		// The maintenance of A has no end, and that of B lasts for a minute.
		setMaintenance(t, server, model.SetMaintenanceInput{ServiceID: failed.ID})
		setMaintenance(t, server, model.SetMaintenanceInput{ServiceID: healthy.ID, Duration: new(duration)})
		end := time.Now().Add(duration)
		time.Sleep(time.Second)
		wantNoDBEntries(t, server)
		wantNoProblems(t, server)
		wantAllViewsAgree(t, watcher)

		// Shortly before B's maintenance ends, both are IDLE, and A's check still fails.
		time.Sleep(time.Until(end) - 9*time.Second)
		wantNoDBEntries(t, server)
		wantWatcherShows(t, watcherOfName, severities{failed.ID: model.SeverityIdle, healthy.ID: model.SeverityIdle})
		wantHealth(t, server, failed.ID, model.HealthBad)

		// Just after that end, B is back.
		time.Sleep(time.Until(end) + 2*time.Second)
		wantDBEntriesAt(t, server, hostB)
		wantAllViewsAgree(t, watcher)
	})
}

// A worker that restarts removes its lease and registers a new one. That must not undo what an operator has decided
// about this worker. The maintenance of its registrar ends with the old lease.
func TestMaintenance_OfAnOperatorSurvivesTheRestartOfALease(t *testing.T) {
	t.Parallel()
	labels := model.Map{"team": "shop"}
	for name, c := range map[string]struct {
		input       model.SetMaintenanceInput
		byRegistrar bool
		stays       bool
	}{
		"of the service":   {input: model.SetMaintenanceInput{ServiceID: "db"}, stays: true},
		"of its registrar": {input: model.SetMaintenanceInput{ServiceID: "db", Duration: new(time.Hour)}, byRegistrar: true},
		"of a selector":    {input: model.SetMaintenanceInput{Selector: labels}, stays: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				setup, _ := setupWithSimulatedHosts(t)
				server := fixture.Open(t, setup)
				registrar := newRegistrarOfDB(t, server, "db")
				lease := leasedDB(hostA)
				lease.Labels = labels
				first := registerAs(t, server, registrar, lease)
				caller := fixture.Ctx
				if c.byRegistrar {
					caller = registrar
				}
				fixture.NoError(t, fixture.ErrOf(server.Services.SetMaintenance(caller, c.input)))
				fixture.NoError(t, fixture.ErrOf3(server.RemoveService(registrar, first.ID)))
				restartAfterDowntime(t, server, setup, time.Minute)

				second := registerAs(t, server, registrar, lease)

				fixture.Equal(t, "the new lease is in maintenance", c.stays, second.Maintenance != nil)
				fixture.Equal(t, "a maintenance is left", c.stays, state.Maintenance(server.View(), "mnt-1") != nil)
			})
		})
	}
}

// A service that fails often has to wait before it returns to the feed. Maintenance is no failure, so a service in an
// instance returns at once, however often it has left. A real failure during maintenance raises no problem.
func TestMaintenance_InAnInstanceIsNoFlapAndNoProblem(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const repetitions = 4 // more than the failures that a service is allowed
		server, node, instance := openWithOneInstance(t)
		input := fixture.Web(instance.ID)
		input.RegisterWhenStable = []model.RegistrationSpec{{Cluster: "prod", Protocol: "http"}}
		web, _, err := server.Services.DeployService(fixture.Ctx, input)
		fixture.NoError(t, err)
		reportCheckFromNode(t, node, web, model.CheckOK)
		sleepWithHeartbeats(t, node, time.Second)
		watcher := watchHealth(t, server, model.HealthFilter{})
		takeNewEvents := server.Follow(t, fixture.Ctx, nil, watch.Request{}) // a watcher without a filter
		// Each beginning or end of a maintenance is one event, while web keeps passing its check.
		setAndWantEntries := func(input model.SetMaintenanceInput, wantEntries int) {
			t.Helper()
			setMaintenance(t, server, input)
			reportCheckFromNode(t, node, web, model.CheckOK)
			sleepWithHeartbeats(t, node, time.Second)
			fixture.Equal(t, "entries", wantEntries, len(fixture.Entries(t, server, "web")))
			fixture.Equal(t, "events", 1, len(takeNewEvents()))
			wantAllViewsAgree(t, watcher)
		}
		// A maintenance of the node covers its service web.
		begin := model.SetMaintenanceInput{NodeID: string(node.TheNode.ID)}
		end := model.SetMaintenanceInput{NodeID: string(node.TheNode.ID), End: true}

		for range repetitions {
			setAndWantEntries(begin, 0)
			setAndWantEntries(end, 1)
		}

		// The check fails during a maintenance.
		setAndWantEntries(begin, 0)
		reportCheckFromNode(t, node, web, model.CheckCritical)
		sleepWithHeartbeats(t, node, 10*time.Second)
		fixture.Equal(t, "problems", 0, server.Insight.WhyCluster(fixture.Ctx).ProblemCount)
		wantAllViewsAgree(t, watcher)

		time.Sleep(time.Minute) // the views must also agree once the node has fallen silent
		wantAllViewsAgree(t, watcher)
	})
}

// The maintenance of a node still covers a service that has left the node, and its end still finds that service.
func TestMaintenance_OfANodeCoversAServiceThatLeavesIt(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server, _ := openWithSimulatedHosts(t)
		joinNode(t, server, "n1")
		input := tcpCheckedDB(hostA)
		input.NodeID = "n1"
		register(t, server, input)
		setMaintenance(t, server, model.SetMaintenanceInput{NodeID: "n1"})

		update(t, server, model.UpdateServiceInput{ID: "db", Address: new(hostB)})
		time.Sleep(time.Second)
		wantNoDBEntries(t, server)

		update(t, server, model.UpdateServiceInput{ID: "db", NodeID: new("")}) // no node
		time.Sleep(time.Second)
		wantNoDBEntries(t, server)

		setMaintenance(t, server, model.SetMaintenanceInput{NodeID: "n1", End: true})
		wantDBEntriesAt(t, server, hostB)
	})
}

// A service with a TTL check is not removed during maintenance, even if its program is gone. So a REGISTRAR key may set
// a maintenance only for its own service, and for at most a day. Registering again ends that maintenance, but the key
// can never end one that an ADMIN has set.
func TestMaintenance_ARegistrarControlsOnlyItsOwnForADay(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server, _ := openWithSimulatedHosts(t)
		owner, stranger := newRegistrarOfDB(t, server, "owner"), newRegistrarOfDB(t, server, "stranger")
		// The registration is on hostA, and has Replace, so it can be repeated. The role is only an annotation.
		db := registerAs(t, server, owner, replacingDBWithRole("primary"))
		reportAliveAs(t, server, owner, "db")
		forADay := model.SetMaintenanceInput{ServiceID: db.ID, Duration: new(day)}

		_, err := server.SetMaintenance(stranger, forADay)
		fixture.WantCode(t, err, model.Forbidden)
		for name, input := range map[string]model.SetMaintenanceInput{
			"without an end":      {ServiceID: "db"},
			"for more than a day": {ServiceID: "db", Duration: new(day + time.Hour)},
			"of a node":           {NodeID: "n1", End: true},
		} {
			_, err := server.SetMaintenance(owner, input)
			fixture.Equal(t, "the owner's maintenance "+name, model.Forbidden, model.CodeOf(err))
		}

		// The owner's maintenance ends when the owner registers again.
		_, err = server.SetMaintenance(owner, forADay)
		fixture.NoError(t, err)
		wantNoDBEntries(t, server)
		registerAs(t, server, owner, replacingDBWithRole("primary"))
		wantDBEntriesAt(t, server, hostA)

		// An ADMIN's maintenance ends neither on the owner's request, nor by a registration with new settings.
		setMaintenance(t, server, forADay)
		_, err = server.SetMaintenance(owner, model.SetMaintenanceInput{ServiceID: "db", End: true})
		fixture.WantCode(t, err, model.Conflict)
		_, err = server.Services.EndMaintenance(owner, model.EndMaintenanceInput{ID: "mnt-2"})
		fixture.WantCode(t, err, model.Forbidden)
		_, err = server.Services.EndMaintenance(stranger, model.EndMaintenanceInput{ID: "mnt-2"})
		fixture.WantCode(t, err, model.Forbidden)
		_, err = server.SetMaintenance(owner, forADay)
		fixture.NoError(t, err)
		wantMaintenances(t, server, "mnt-2", "mnt-3")
		registerAs(t, server, owner, replacingDBWithRole("replica"))
		time.Sleep(time.Second)
		wantMaintenances(t, server, "mnt-2")
		wantNoDBEntries(t, server)

		// The ADMIN's end leaves the owner's maintenance alone, which the owner can end by its id.
		_, err = server.SetMaintenance(owner, forADay)
		fixture.NoError(t, err)
		setMaintenance(t, server, model.SetMaintenanceInput{ServiceID: "db", End: true})
		wantMaintenances(t, server, "mnt-4")
		_, err = server.Services.EndMaintenance(owner, model.EndMaintenanceInput{ID: "mnt-4"})
		fixture.NoError(t, err)
		wantDBEntriesAt(t, server, hostA)
	})
}
