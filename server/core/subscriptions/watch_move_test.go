package subscriptions_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/core/fixture"
	"github.com/muster-cloud/muster/server/core/fixture/watchtest"
)

// When a failing service moves to another node, its problem moves with it. That holds for subscribers who filter by a
// node, and for those whose key is limited to a node.
func TestWatchHealth_AProblemFollowsItsServiceToAnotherNode(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := watchtest.NewCluster(t, "n1", "n2")
		// db is listed under n1, and has a check whose results the test reports. A failed check opens one problem.
		db := cluster.RegisterExternalService(t, watchtest.ExternalService{Name: "db", Node: "n1"})
		dbID := string(db.ID)
		failure := model.ReportCheckInput{ServiceID: db.ID, Check: watchtest.TTLCheck, Status: model.CheckCritical}
		_, err := cluster.ReportCheck(fixture.Ctx, failure)
		fixture.NoError(t, err)
		cluster.Advance(5 * time.Second)
		// With All, a subscription to health also delivers problems.
		filterByN1 := cluster.Subscribe(t, &model.HealthFilter{All: true, NodeID: new("n1")})
		filterByN2 := cluster.Subscribe(t, &model.HealthFilter{All: true, NodeID: new("n2")})
		keyForN1 := cluster.SubscribeWithKeyForNode(t, "n1", &model.HealthFilter{All: true})
		keyForN2 := cluster.SubscribeWithKeyForNode(t, "n2", &model.HealthFilter{All: true})
		unfiltered := cluster.Subscribe(t, &model.HealthFilter{All: true})
		fixture.Equal(t, "problems at first, with the filter by n1", 1, filterByN1.OpenProblemsOf(t, dbID))
		fixture.Equal(t, "problems at first, with the key for n1", 1, keyForN1.OpenProblemsOf(t, dbID))

		cluster.MustUpdateService(t, model.UpdateServiceInput{ID: db.ID, NodeID: new("n2")})
		cluster.Advance(5 * time.Second)

		fixture.Equal(t, "problems with the filter by n1", 0, filterByN1.OpenProblemsOf(t, dbID))
		fixture.Equal(t, "problems with the key for n1", 0, keyForN1.OpenProblemsOf(t, dbID))
		fixture.Equal(t, "problems with the filter by n2", 1, filterByN2.OpenProblemsOf(t, dbID))
		fixture.Equal(t, "problems with the key for n2", 1, keyForN2.OpenProblemsOf(t, dbID))
		fixture.Equal(t, "problems without a filter", 1, unfiltered.OpenProblemsOf(t, dbID))
	})
}

// A filter by an instance's name also selects that instance's node, with the node's problems. When an instance is
// renamed, a subscriber to the new name gets the problems of its node, and a subscriber to the old name loses them.
func TestWatchHealth_TheProblemOfANodeEntersAndLeavesWithTheNode(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := watchtest.NewCluster(t, "n1", "n2", "n3")
		// A filter must name an existing instance, so an instance on the healthy node n1 already has the new name.
		cluster.LaunchRunningInstance(t, watchtest.InstanceSpec{Name: "new-name", Node: "n1"})
		cluster.LaunchRunningInstance(t, watchtest.InstanceSpec{Name: "old-name", Node: "n3"})
		// n3 falls silent, which opens one problem. With All, a subscription to health also delivers problems.
		silentNode := string(cluster.View().LiveNode("n3").UID)
		cluster.StopHeartbeats("n3")
		cluster.Advance(watchtest.UnhealthyAfter + 9*time.Second)
		byOldName := cluster.Subscribe(t, &model.HealthFilter{All: true, InstanceID: new(model.InstanceID("old-name"))})
		byNewName := cluster.Subscribe(t, &model.HealthFilter{All: true, InstanceID: new(model.InstanceID("new-name"))})
		fixture.Equal(t, "problems of n3 at first, by the old name", 1, byOldName.OpenProblemsOf(t, silentNode))
		fixture.Equal(t, "problems of n3 at first, by the new name", 0, byNewName.OpenProblemsOf(t, silentNode))

		// The instance on n3 gets the new name too.
		cluster.RenameByNodeReport(t, "old-name", "new-name")
		cluster.Advance(time.Second)

		fixture.Equal(t, "problems of n3 by the old name", 0, byOldName.OpenProblemsOf(t, silentNode))
		fixture.Equal(t, "problems of n3 by the new name", 1, byNewName.OpenProblemsOf(t, silentNode))
	})
}

// An external service runs outside of any instance, but can be listed under a node. It loses that node when the node is
// pruned and deleted. Derived events send a service again when its node changes. With them, a subscriber's copy of the
// service equals the query at each second on the way.
func TestWatchServices_AnExternalServiceLosesItsPrunedNode(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := watchtest.NewCluster(t, "n1", "n2", "n3")
		dbID := string(cluster.RegisterExternalService(t, watchtest.ExternalService{Name: "db", Node: "n3"}).ID)
		subscriber := cluster.Subscribe(t, &model.ServiceFilter{Derived: true})
		copyWithNode := subscriber.Objects[dbID] // a text with the service's status, health and node

		// A silent node is pruned after pruneAfter, and deleted keepPrunedNodes later.
		cluster.StopHeartbeats("n3")
		end := time.Now().Add(watchtest.PruneAfter + watchtest.KeepPrunedNodes + time.Minute)
		for time.Now().Before(end) {
			cluster.AdvanceOneSecond()

			subscriber.CatchUp(t)
			queried, err := subscriber.Query()
			fixture.NoError(t, err)
			if subscriber.Objects[dbID] != queried[dbID] {
				t.Fatalf("the subscriber has %q, but the query %q", subscriber.Objects[dbID], queried[dbID])
			}
		}

		if subscriber.Objects[dbID] == copyWithNode {
			t.Errorf("the service is still %q, want it without its node", copyWithNode)
		}
	})
}
