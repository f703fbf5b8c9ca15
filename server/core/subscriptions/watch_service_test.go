package subscriptions_test

import (
	"testing"
	"testing/synctest"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/core/fixture"
	"github.com/muster-cloud/muster/server/core/fixture/watchtest"
)

// A service stops being healthy when its instance is terminated. A subscriber to healthy services is told to drop it.
// That needs no derived events, which a filter can request to get a service again whenever its instance changes.
func TestWatchServices_AHealthyOneLeavesWithItsInstance(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := watchtest.NewCluster(t, "n1")
		box := cluster.LaunchRunningInstance(t, watchtest.InstanceSpec{Name: "box", Node: "n1"})
		api := cluster.RegisterHealthyService(t, box, "api")
		subscriber := cluster.Subscribe(t, &model.ServiceFilter{Health: []model.ServiceHealth{model.HealthOK}})

		_, _, err := cluster.Fleet.TerminateInstance(fixture.Ctx, box.ID)
		fixture.NoError(t, err)

		// PENDING is the status of a service whose instance does not run. Left means that it no longer matches.
		want := []watchtest.EventSummary{{ID: string(api.ID), Status: "PENDING", Left: true}}
		fixture.Equal(t, "events", want, subscriber.NewEvents(t))
	})
}

// When an external service moves, the subscriber of its old node is told to drop it, and that of its new node gets it.
func TestWatchHealth_AnExternalServiceChangesItsNode(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := watchtest.NewCluster(t, "n1", "n2")
		db := cluster.RegisterExternalService(t, watchtest.ExternalService{Name: "db", Node: "n1"})
		ofOldNode := cluster.Subscribe(t, &model.HealthFilter{NodeID: new("n1")})
		ofNewNode := cluster.Subscribe(t, &model.HealthFilter{NodeID: new("n2")})

		cluster.MustUpdateService(t, model.UpdateServiceInput{ID: db.ID, NodeID: new("n2")})

		fixture.Equal(t, "events of the old node",
			[]watchtest.EventSummary{{ID: string(db.ID), Status: "RUNNING", Left: true}}, ofOldNode.NewEvents(t))
		fixture.Equal(t, "events of the new node",
			[]watchtest.EventSummary{{ID: string(db.ID), Status: "RUNNING"}}, ofNewNode.NewEvents(t))
	})
}
