package subscriptions_test

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
)

// A service stops being healthy when its instance is terminated. A subscriber to healthy services is told to drop it.
// That needs no derived events, which a filter can request to get a service again whenever its instance changes.
func TestWatchServices_AHealthyOneLeavesWithItsInstance(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := newCluster(t, "n1")
		box := cluster.launchRunningInstance(t, instanceSpec{Name: "box", Node: "n1"})
		api := cluster.registerHealthyService(t, box, "api")
		subscriber := cluster.subscribe(t, &model.ServiceFilter{Health: []model.ServiceHealth{model.HealthOK}})

		_, _, err := cluster.Fleet.TerminateInstance(fixture.Ctx, box.ID)
		fixture.NoError(t, err)

		// PENDING is the status of a service whose instance does not run. Left means that it no longer matches.
		want := []eventSummary{{ID: string(api.ID), Status: "PENDING", Left: true}}
		fixture.Equal(t, "events", want, subscriber.newEvents(t))
	})
}

// Derived events send a service again when its instance or its node changes. A subscriber gets none for services that
// its filter excludes by name, project, instance or node.
func TestWatchServices_DerivedEventsSkipWhatTheFilterExcludes(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		// There are services of each kind: in launched instances, external, and of a project. None is on empty-node.
		cluster := newCluster(t, "n1", "n2", "n3")
		box := cluster.launchRunningInstance(t, instanceSpec{Name: "box", Node: "n1"})
		apiInBox := cluster.registerHealthyService(t, box, "api")
		dev := cluster.launchRunningInstance(t, instanceSpec{Name: "dev", Node: "n1"})
		cluster.registerHealthyService(t, dev, "api")
		cluster.registerExternalService(t, externalService{Name: "db", Node: "n1"})
		cluster.deployShopProject(t)
		fixture.NoError(t, cluster.registerNode("empty-node"))
		healthy := []model.ServiceHealth{model.HealthOK}
		subscribers := map[string]*subscriber{}
		// Each filter excludes all of these services by one field, because nothing is named "other".
		for field, filter := range map[string]*model.ServiceFilter{
			"name":     {Derived: true, Health: healthy, Name: new("other")},
			"project":  {Derived: true, Health: healthy, Project: new("other")},
			"instance": {Derived: true, Health: healthy, InstanceID: new(model.InstanceID("other"))},
			"node":     {Derived: true, Health: healthy, NodeID: new("empty-node")},
		} {
			subscribers[field] = cluster.subscribe(t, filter)
		}

		// Two changes that cause derived events. First, an instance is terminated, and later deleted with its service.
		_, _, err := cluster.Fleet.TerminateInstance(fixture.Ctx, box.ID)
		fixture.NoError(t, err)
		cluster.Advance(2 * keepTerminated)
		fixture.Equal(t, "the service of the deleted instance", nil, cluster.Service(apiInBox.ID))

		// Second, the node n1, which has other services, falls silent.
		cluster.stopHeartbeats("n1")
		cluster.Advance(unhealthyAfter + 4*time.Second)
		fixture.Equal(t, "status of n1", model.Unhealthy, cluster.View().LiveNode("n1").Status)

		for field, subscriber := range subscribers {
			fixture.Equal(t, "events with a filter by another "+field, nil, subscriber.newEvents(t))
		}
	})
}

// When an external service moves, the subscriber of its old node is told to drop it, and that of its new node gets it.
func TestWatchHealth_AnExternalServiceChangesItsNode(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := newCluster(t, "n1", "n2")
		db := cluster.registerExternalService(t, externalService{Name: "db", Node: "n1"})
		ofOldNode := cluster.subscribe(t, &model.HealthFilter{NodeID: new("n1")})
		ofNewNode := cluster.subscribe(t, &model.HealthFilter{NodeID: new("n2")})

		cluster.updateService(t, model.UpdateServiceInput{ID: db.ID, NodeID: new("n2")})

		fixture.Equal(t, "events of the old node",
			[]eventSummary{{ID: string(db.ID), Status: "RUNNING", Left: true}}, ofOldNode.newEvents(t))
		fixture.Equal(t, "events of the new node",
			[]eventSummary{{ID: string(db.ID), Status: "RUNNING"}}, ofNewNode.newEvents(t))
	})
}

// An instance that was launched by hand belongs to the project main. A subscriber of main gets its crash, its service
// and its problem, and a subscriber of another project gets none of them.
func TestWatchHealth_MainHasLaunchedInstancesAndTheirProblems(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := newCluster(t, "n1")
		box := cluster.launchRunningInstance(t, instanceSpec{Name: "box", Node: "n1"})
		api := cluster.registerHealthyService(t, box, "api")
		cluster.deployShopProject(t)
		// With a project in its filter, a subscription to health also delivers problems.
		ofMain := cluster.subscribe(t, &model.HealthFilter{Project: new("main")})
		ofShop := cluster.subscribe(t, &model.HealthFilter{Project: new("shop")})

		cluster.crashInstance(box.ID)
		cluster.Advance(10 * time.Second)

		eventsOfMain := ofMain.newEvents(t)
		for _, want := range []eventSummary{
			{ID: string(box.ID), Status: "FAILED"},
			{ID: string(api.ID), Status: "PENDING"},                   // a service whose instance does not run
			{ID: string(box.ID), Status: "CRITICAL", IsProblem: true}, // the status of a problem is its severity
		} {
			if !slices.Contains(eventsOfMain, want) {
				t.Errorf("events of main = %+v, want %+v among them", eventsOfMain, want)
			}
		}
		for _, event := range ofShop.newEvents(t) {
			if event.ID == string(box.ID) || event.ID == string(api.ID) {
				t.Errorf("the subscriber of shop got %+v", event)
			}
		}
	})
}
