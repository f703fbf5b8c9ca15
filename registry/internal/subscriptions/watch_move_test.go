package subscriptions_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/test/fixture"
)

// When a failing service moves to another node, its problem moves with it. That holds for subscribers who filter by a
// node, and for those whose key is limited to a node.
func TestWatchHealth_AProblemFollowsItsServiceToAnotherNode(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := newCluster(t, "n1", "n2")
		db := cluster.registerExternalService(t, externalService{Name: "db", Node: "n1"})
		dbID := string(db.ID)
		failure := model.ReportCheckInput{ServiceID: db.ID, Check: ttlCheck, Status: model.CheckCritical}
		_, err := cluster.ReportCheck(fixture.Ctx, failure)
		fixture.NoError(t, err)
		cluster.Advance(5 * time.Second)
		filterByN1 := cluster.subscribe(t, &model.HealthFilter{All: true, NodeID: new("n1")})
		filterByN2 := cluster.subscribe(t, &model.HealthFilter{All: true, NodeID: new("n2")})
		keyForN1 := cluster.subscribeWithKeyForNode(t, "n1", &model.HealthFilter{All: true})
		keyForN2 := cluster.subscribeWithKeyForNode(t, "n2", &model.HealthFilter{All: true})
		unfiltered := cluster.subscribe(t, &model.HealthFilter{All: true})
		fixture.Equal(t, "problems at first, with the filter by n1", 1, filterByN1.openProblemsOf(t, dbID))
		fixture.Equal(t, "problems at first, with the key for n1", 1, keyForN1.openProblemsOf(t, dbID))

		cluster.updateService(t, model.UpdateServiceInput{ID: db.ID, NodeID: new("n2")})
		cluster.Advance(5 * time.Second)

		fixture.Equal(t, "problems with the filter by n1", 0, filterByN1.openProblemsOf(t, dbID))
		fixture.Equal(t, "problems with the key for n1", 0, keyForN1.openProblemsOf(t, dbID))
		fixture.Equal(t, "problems with the filter by n2", 1, filterByN2.openProblemsOf(t, dbID))
		fixture.Equal(t, "problems with the key for n2", 1, keyForN2.openProblemsOf(t, dbID))
		fixture.Equal(t, "problems without a filter", 1, unfiltered.openProblemsOf(t, dbID))
	})
}

// A filter by an instance's name also selects that instance's node, with the node's problems. When the name passes to
// an instance on another node, the subscriber gets the problems of that node. One who has the old name loses them.
func TestWatchHealth_TheProblemOfANodeEntersAndLeavesWithTheNode(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := newCluster(t, "n1", "n2", "n3")
		cluster.launchRunningInstance(t, instanceSpec{Name: "new-name", Node: "n1"})
		cluster.launchRunningInstance(t, instanceSpec{Name: "old-name", Node: "n3"})
		silentNode := string(cluster.Node("n3").UID)
		cluster.stopHeartbeats("n3")
		cluster.Advance(unhealthyAfter + 9*time.Second)
		byOldName := cluster.subscribe(t, &model.HealthFilter{All: true, InstanceID: new(model.InstanceID("old-name"))})
		byNewName := cluster.subscribe(t, &model.HealthFilter{All: true, InstanceID: new(model.InstanceID("new-name"))})
		fixture.Equal(t, "problems of n3 at first, by the old name", 1, byOldName.openProblemsOf(t, silentNode))
		fixture.Equal(t, "problems of n3 at first, by the new name", 0, byNewName.openProblemsOf(t, silentNode))

		cluster.renameByNodeReport(t, "old-name", "new-name")
		cluster.Advance(time.Second)

		fixture.Equal(t, "problems of n3 by the old name", 0, byOldName.openProblemsOf(t, silentNode))
		fixture.Equal(t, "problems of n3 by the new name", 1, byNewName.openProblemsOf(t, silentNode))
	})
}

// An external service loses its node when that node is pruned and deleted. With derived events, a subscriber's copy of
// the service equals the query at each second on the way.
func TestWatchServices_AnExternalServiceLosesItsPrunedNode(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := newCluster(t, "n1", "n2", "n3")
		dbID := string(cluster.registerExternalService(t, externalService{Name: "db", Node: "n3"}).ID)
		subscriber := cluster.subscribe(t, &model.ServiceFilter{Derived: true})
		copyWithNode := subscriber.objects[dbID]

		cluster.stopHeartbeats("n3")
		end := time.Now().Add(pruneAfter + keepPrunedNodes + time.Minute)
		for time.Now().Before(end) {
			cluster.advanceOneSecond()

			subscriber.catchUp(t)
			queried, err := subscriber.query()
			fixture.NoError(t, err)
			if subscriber.objects[dbID] != queried[dbID] {
				t.Fatalf("the subscriber has %q, but the query %q", subscriber.objects[dbID], queried[dbID])
			}
		}

		if subscriber.objects[dbID] == copyWithNode {
			t.Errorf("the service is still %q, want it without its node", copyWithNode)
		}
	})
}
