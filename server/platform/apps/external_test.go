package apps_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/muster-cloud/muster/internal/test/outside"
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
	"github.com/muster-cloud/muster/server/registry/test/healthtest"
)

// An app owns its name in the feed. An external service that had the name first loses its entry, and `muster why` warns
// of that. One that is registered later never gets an entry, so it has lost nothing.
func TestExternal_YieldsItsNameToAnApp(t *testing.T) {
	t.Parallel()
	healthtest.WithAlertingCluster(t, func(t *testing.T, cluster *healthtest.FaultyCluster, _ *outside.Hosts) {
		const replicas = 1
		early, late := healthtest.Database(1), healthtest.Database(2)
		early.Name, late.Name = "web", "web"
		cluster.MustRegister(early)
		cluster.RunFor(5 * time.Second)
		fixture.Equal(t, "entries before the app", 1, len(fixture.Entries(t, cluster.Server, "web")))

		cluster.Runs(fixture.WebApp(replicas)) // deploys the app web
		replica := cluster.First()
		cluster.MustRegister(late)
		cluster.RunFor(model.DefaultCheckInterval)

		entry := fixture.WantEntries(t, cluster.Server, "web", 1)[0]
		fixture.Equal(t, "owners of the entry", []string{string(replica.ID)}, entry.Owners)
		// Explain returns the text of `muster why`. The bare name now means the app.
		cluster.Has(cluster.Explain("web"), "app web")
		cluster.Has(cluster.Explain("web@"+early.Address), "WARNING")
		cluster.Has(cluster.Explain("web@"+early.Address), "an app publishes main/web")
		cluster.Has(cluster.Explain("web@"+late.Address), "OK service")
	})
}

// The maintenance of a node covers the external services that name that node. It skips the replicas of apps, for which
// there is `node drain`. Its end does not end a maintenance that was set for the service itself.
func TestMaintenance_OfANodeCoversItsExternalServicesAndNoReplicas(t *testing.T) {
	t.Parallel()
	healthtest.WithAlertingCluster(t, func(t *testing.T, cluster *healthtest.FaultyCluster, _ *outside.Hosts) {
		const replicas = 1
		server := cluster.Server
		cluster.Runs(fixture.WebApp(replicas)) // deploys the app web
		replica := cluster.First()
		nodeID := string(cluster.NodeOf(replica).ID)
		input := healthtest.Database(1)
		input.NodeID = nodeID
		server.MustRegister(input)
		cluster.RunFor(model.DefaultCheckInterval)

		// A maintenance of the replica itself is refused.
		_, err := server.SetMaintenance(fixture.Ctx, model.SetMaintenanceInput{ServiceID: replica.ID})
		fixture.WantText(t, err, "node drain")

		result := healthtest.Maintain(t, server, model.SetMaintenanceInput{NodeID: nodeID})
		fixture.Equal(t, "service in maintenance", "db", result.Services[0].Name)
		fixture.Equal(t, "skipped service", replica.Name, result.Skipped[0].Name)

		// db gets a maintenance of its own, which outlasts the node's.
		healthtest.Maintain(t, server, model.SetMaintenanceInput{ServiceID: "db"})
		healthtest.Maintain(t, server, model.SetMaintenanceInput{NodeID: nodeID, End: true})
		time.Sleep(time.Second)
		server.WantEmptyFeed(0)

		healthtest.Maintain(t, server, model.SetMaintenanceInput{ServiceID: "db", End: true})
		time.Sleep(time.Second)
		server.WantFeed(0, healthtest.Fresh(1))
	})
}

// An external service may name the node on which it runs, but the server checks it directly. So it stays healthy, and
// can still be updated, after that node was lost with the replica of an app.
func TestUpdate_WorksAfterTheLossOfTheServicesNode(t *testing.T) {
	t.Parallel()
	healthtest.WithAlertingCluster(t, func(t *testing.T, cluster *healthtest.FaultyCluster, _ *outside.Hosts) {
		const replicas = 1
		cluster.Runs(fixture.WebApp(replicas)) // deploys the app web
		replica := cluster.First()
		node := cluster.NodeOf(replica)
		input := healthtest.Database(1)
		input.NodeID = string(node.ID)
		cluster.MustRegister(input)

		cluster.Silent[node.UID] = true // its agent sends no more reports
		cluster.RunFor(6 * time.Minute) // long enough for the server to remove the node

		fixture.Equal(t, "the node is live", false, cluster.View().NodeByUID(node.UID).Live())
		cluster.WantFeed(0, healthtest.Fresh(1))
		cluster.Has(cluster.Explain("db"), "OK service")
		fixture.NoError(t, fixture.ErrOf3(cluster.UpdateService(fixture.Ctx, model.UpdateServiceInput{ID: "db", Port: new(5433)})))
	})
}

// A replica gets its settings from its app, so it can't be updated by itself.
func TestUpdateService_RefusesAReplica(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const nodeMemoryMB, replicas = 4096, 1
		cluster := fixture.NewCluster(t, nodeMemoryMB)
		cluster.Runs(fixture.WebApp(replicas)) // deploys the app, and waits until it runs
		replica := cluster.First()             // the service of its only replica

		_, _, err := cluster.UpdateService(fixture.Ctx, model.UpdateServiceInput{ID: replica.ID})

		fixture.WantText(t, err, "is a replica")
	})
}
