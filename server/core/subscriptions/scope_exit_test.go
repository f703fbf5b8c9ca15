package subscriptions_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/core/fixture"
	"github.com/muster-cloud/muster/server/core/fixture/watchtest"
)

// A key that is limited to a node must not learn where a service has moved. Its subscriber gets one event with left,
// which tells it to drop the service, and shows the record from before the move. Later moves cause no events.
func TestWatch_AServiceThatLeavesTheNodeOfAKeyShowsOnlyItsOldRecord(t *testing.T) {
	// The type of the filter selects the subscription. Derived and All each ask for further events.
	for name, filter := range map[string]any{
		"services":         &model.ServiceFilter{},
		"derived services": &model.ServiceFilter{Derived: true},
		"health":           &model.HealthFilter{},
		"all health":       &model.HealthFilter{All: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				const addressOnN1 = "127.0.0.5"
				cluster := watchtest.NewCluster(t, "n1", "n2", "n3")
				db := cluster.RegisterExternalService(t, watchtest.ExternalService{Name: "db", Node: "n1", Address: addressOnN1})
				// The subscriber has read the present state, so catchUp returns only what the two moves cause.
				subscriber := cluster.SubscribeWithKeyForNode(t, "n1", filter)

				cluster.MustUpdateService(t, model.UpdateServiceInput{ID: db.ID, NodeID: new("n2"), Address: new("127.0.0.6")})
				cluster.MustUpdateService(t, model.UpdateServiceInput{ID: db.ID, NodeID: new("n3"), Address: new("127.0.0.7")})

				events := subscriber.CatchUp(t)
				if len(events) != 1 {
					t.Fatalf("got %d events, want one", len(events))
				}
				fixture.Equal(t, "object", string(db.ID), events[0].ObjectID)
				fixture.Equal(t, "left", true, events[0].Left)
				fixture.Equal(t, "address", addressOnN1, events[0].Service.Address())
			})
		})
	}
}

// After a node's record is deleted, a key for that node sees nothing that was there, and so gets no left for it. Its
// subscriber is told to list again, and then no longer has the service. The key of another node reads on.
func TestWatch_AKeyForADeletedNodeListsAgain(t *testing.T) {
	for name, filter := range map[string]any{
		"instances": &model.InstanceFilter{},
		"services":  &model.ServiceFilter{},
		"health":    &model.HealthFilter{All: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				cluster := watchtest.NewCluster(t, "n1", "n2", "n3")
				box := cluster.LaunchRunningInstance(t, watchtest.InstanceSpec{Name: "box", Node: "n1"})
				cluster.RegisterExternalService(t, watchtest.ExternalService{Name: "db", Node: "n1"})
				ofN1 := cluster.SubscribeWithKeyForNode(t, "n1", filter)
				ofN2 := cluster.SubscribeWithKeyForNode(t, "n2", filter)

				fixture.NoError(t, fixture.ErrOf3(cluster.Fleet.TerminateInstance(fixture.Ctx, box.ID)))
				cluster.Advance(5 * time.Second)
				cluster.StopHeartbeats("n1")
				for range (watchtest.PruneAfter + watchtest.KeepPrunedNodes + time.Minute) / time.Second {
					cluster.AdvanceOneSecond()
				}
				ofN1.CatchUp(t)
				ofN2.CatchUp(t)

				fixture.Equal(t, "objects of the key for n1", map[string]string{}, ofN1.Objects)
				fixture.Equal(t, "new listings of the key for n1", 1, ofN1.Listings)
				fixture.Equal(t, "new listings of the key for n2", 0, ofN2.Listings)
			})
		})
	}
}
