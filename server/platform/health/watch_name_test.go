package health_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/watch"
	"github.com/muster-cloud/muster/server/registry"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
)

// A subscription to the name of a service follows that name to a later service, also if the subscriber resumes while no
// service has the name. A subscription to an id stays with its service. Both also deliver the instance and the node.
func TestWatch_FollowsANameAndAnID(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		type severities = map[string]model.Severity
		server := newServerWithInstance(t, registry.Options{TerminatedTTL: time.Second}) // i-1 on n1
		first := registerServiceOnInstance(t, server, "api")                             // svc-1
		filterByName := model.HealthFilter{ServiceID: new(model.ServiceID("api"))}
		byName := subscribeToSeverities(t, server.Server, filterByName)
		byID := subscribeToSeverities(t, server.Server, model.HealthFilter{ServiceID: &first.ID})
		// The node has not reported the service yet, so the service is BUSY.
		wantSeverities(t, byName, severities{"n1": "OK", "i-1": "OK", "svc-1": "BUSY"})
		beforeTheRemoval := server.Insight.ServerInfo().Cursor

		// The service is removed, and the node confirms that. The name now selects nothing, while the id still
		// selects the instance and the node.
		_, _, err := server.RemoveService(fixture.Ctx, first.ID)
		fixture.NoError(t, err)
		reportInstanceWithoutServices(t, server)
		wantSeverities(t, byName, severities{})
		wantSeverities(t, byID, severities{"n1": "OK", "i-1": "OK"})

		// Once its record is deleted, a new subscription to the id is refused. One to the name can resume.
		time.Sleep(3 * time.Second) // longer than TerminatedTTL
		_, err = server.Subscriptions.WatchHealth(fixture.Ctx, &model.HealthFilter{ServiceID: &first.ID}, watch.Request{})
		fixture.WantCode(t, err, model.NotFound)
		resumed := subscribeToHealth(t, server.Server, healthArguments{Filter: &filterByName, Since: &beforeTheRemoval})

		// A service on another instance takes the name, and is unhealthy.
		server.TheInstance = server.Launch(t, fixture.Launch(model.Nano)) // i-2
		reportInstanceWithoutServices(t, server)
		second := registerServiceOnInstance(t, server, "api") // svc-2
		reportServiceHealth(t, server, second, model.HealthBad)

		wantSeverities(t, byName, severities{"n1": "OK", "i-2": "OK", "svc-2": "CRITICAL"})
		fixture.Equal(t, "new events of services for the id", nil,
			statusEventsOfKind(server.Server, byID.newEvents(), model.KindService))
		// The first two events are the removal of svc-1. The others are those of svc-2.
		fixture.Equal(t, "the events of services for the resumed subscription", []statusEvent{
			{Name: "api", Status: "REMOVING", Severity: model.SeverityBusy},
			{Name: "api", Status: "REMOVED", Severity: model.SeverityIdle},
			{Name: "api", Status: "DEPLOYING", Severity: model.SeverityBusy},
			{Name: "api", Status: "RUNNING", Severity: model.SeverityCritical},
		}, statusEventsOfKind(server.Server, resumed.newEvents(), model.KindService))
	})
}

// A subscription to the name of an instance follows that name to a later instance, and delivers the services of that
// one. That holds for healthChanges and for serviceChanges.
func TestWatch_FollowsTheNameOfAnInstance(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		type severities = map[string]model.Severity
		server := newServerWithInstance(t, registry.Options{}) // n1, with the unrelated instance i-1
		name := model.InstanceID("box")
		box := model.LaunchInstanceInput{Name: "box", Type: model.Nano, Image: "minimal"}
		server.Launch(t, box) // i-2
		health := subscribeToSeverities(t, server.Server, model.HealthFilter{InstanceID: &name})
		services := subscribeToServices(t, server, model.ServiceFilter{InstanceID: &name})

		_, _, err := server.Fleet.TerminateInstance(fixture.Ctx, name)
		fixture.NoError(t, err)
		reportInstanceWithoutServices(t, server) // the node has only i-1, so i-2 has ended
		wantSeverities(t, health, severities{"i-2": "IDLE"})

		// A new instance takes the name, and gets a service. Both are BUSY, because the node has not reported them.
		server.TheInstance = server.Launch(t, box)  // i-3
		registerServiceOnInstance(t, server, "api") // svc-1
		wantSeverities(t, health, severities{"i-2": "IDLE", "n1": "OK", "i-3": "BUSY", "svc-1": "BUSY"})
		fixture.Equal(t, "serviceChanges", []serviceEvent{{ID: "svc-1", LeftFilter: false}}, services.newEvents())
	})
}

// When a node goes silent, its services count as unhealthy, although their records do not change. serviceChanges
// delivers that only with the filter derived. When the node returns, such a service leaves a filter for unhealthy ones.
func TestWatch_ServicesOfASilentNode(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server := newServerWithInstance(t, registry.Options{})
		service := registerServiceOnInstance(t, server, "api")
		reportServiceHealth(t, server, service, model.HealthOK)
		plain := subscribeToServices(t, server, model.ServiceFilter{})
		unhealthy := subscribeToServices(t, server,
			model.ServiceFilter{Derived: true, Health: []model.ServiceHealth{model.HealthBad}})

		time.Sleep(time.Minute) // without heartbeats
		fixture.Equal(t, "the events without derived", nil, plain.newEvents())
		fixture.Equal(t, "the events in the silence", []serviceEvent{{ID: service.ID, LeftFilter: false}},
			unhealthy.newEvents())

		_, err := server.Heartbeats.Heartbeat(fixture.Ctx,
			model.HeartbeatInput{UID: server.TheNode.UID, Incarnation: server.TheNode.Incarnation})
		fixture.NoError(t, err)
		fixture.Equal(t, "the events after the return", []serviceEvent{{ID: service.ID, LeftFilter: true}},
			unhealthy.newEvents())
	})
}

// A service is on a node by way of its instance. A subscriber of that node who resumes late still gets the removal of
// the service, even if the record of the instance has been deleted by then.
func TestWatch_DeliversARemovalAfterItsInstanceIsDeleted(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server := newServerWithInstance(t, registry.Options{TerminatedTTL: time.Second}) // i-1 on n1
		registerServiceOnInstance(t, server, "api")                                      // on i-1
		cursor := server.Insight.ServerInfo().Cursor
		_, _, err := server.Fleet.TerminateInstance(fixture.Ctx, "i-1")
		fixture.NoError(t, err)
		// The node's next report has only a new instance, so i-1 has ended. Its record is deleted a second later.
		server.TheInstance = server.Launch(t, fixture.Launch(model.Nano))
		reportInstanceWithoutServices(t, server)
		time.Sleep(3 * time.Second)
		fixture.Equal(t, "the record of i-1", nil, server.View().Instance("i-1"))

		resumed := subscribeToHealth(t, server.Server,
			healthArguments{Filter: &model.HealthFilter{NodeID: new("n1")}, Since: &cursor})

		fixture.Equal(t, "the events of services",
			[]statusEvent{{Name: "api", Status: "REMOVED", Severity: model.SeverityIdle}},
			statusEventsOfKind(server.Server, resumed.newEvents(), model.KindService))
	})
}

// serviceSubscription is a subscription to serviceChanges.
type serviceSubscription struct{ events <-chan *model.Event }

type serviceEvent struct {
	ID         model.ServiceID
	LeftFilter bool // the service no longer matches
}

func subscribeToServices(t *testing.T, server *fixture.Host, filter model.ServiceFilter) serviceSubscription {
	t.Helper()
	events, err := server.Subscriptions.WatchServices(fixture.UntilEnd(t), &filter, watch.Request{})
	fixture.NoError(t, err)
	return serviceSubscription{events}
}

// newEvents returns the changes of services since the last call.
func (s serviceSubscription) newEvents() (all []serviceEvent) {
	for {
		synctest.Wait()
		select {
		case event := <-s.events:
			if event.Service != nil {
				all = append(all, serviceEvent{ID: model.ServiceID(event.ObjectID), LeftFilter: event.Left})
			}
		default:
			return all
		}
	}
}
