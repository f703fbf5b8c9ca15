package apps_test

import (
	"testing"
	"testing/synctest"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
	"github.com/muster-cloud/muster/server/registry/test/healthtest"
	"github.com/muster-cloud/muster/server/resources/appstate"
)

// The check of a replica runs on its node. Only that node can fetch the secret that the check sends, without a final
// newline, and no node can fetch another secret through that replica.
func TestCheckSecret_ReachesOnlyTheNodeOfItsService(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const nodeMemoryMB, replicas = 4096, 1
		cluster := fixture.NewCluster(t, nodeMemoryMB, nodeMemoryMB) // two nodes
		fixture.SetSecret(t, cluster.Registry, "token", "first")
		fixture.SetSecret(t, cluster.Registry, "unused", "other")
		app := fixture.WebApp(replicas)
		app.Checks = healthtest.SendingSecret()
		cluster.Runs(app) // deploys the app web
		replica := cluster.First()

		changed := fixture.SetSecret(t, cluster.Registry, "token", "second\n")
		fixture.Equal(t, "users of the secret", []string{"web"}, changed.Secret.Users)

		for _, node := range cluster.Machines {
			want := "" // the other node gets nothing
			if node.UID == cluster.NodeOf(replica).UID {
				want = "second"
			}
			value, _ := cluster.Catalog.AssignedSecret(fixture.Ctx, node.UID, node.Incarnation, string(replica.ID)+"/token")
			fixture.Equal(t, "value for the node "+string(node.ID), want, string(value))

			_, err := cluster.Catalog.AssignedSecret(fixture.Ctx, node.UID, node.Incarnation, string(replica.ID)+"/unused")
			fixture.WantCode(t, err, model.NotFound)
		}
	})
}

// An empty list of headers means the same as none, so a client that sends one causes no new release of an app. A header
// does cause one.
func TestCheck_AnEmptyListOfHeadersIsNoChange(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const nodeMemoryMB, replicas = 4096, 1
		cluster := fixture.NewCluster(t, nodeMemoryMB)
		app := fixture.WebApp(replicas)
		app.Checks = []model.Check{{Name: "c", Kind: model.HTTPCheck, Headers: nil}}
		cluster.Runs(app) // deploys the app web

		app.Checks = []model.Check{{Name: "c", Kind: model.HTTPCheck, Headers: []model.CheckHeader{}}}
		cluster.Runs(app)
		fixture.Equal(t, "release after an empty list", 1, appstate.AppAt(cluster.View(), "web").LatestRelease)

		fixture.SetSecret(t, cluster.Registry, "token", "first")
		app.Checks = healthtest.SendingSecret()
		cluster.Runs(app)
		fixture.Equal(t, "release after a header", 2, appstate.AppAt(cluster.View(), "web").LatestRelease)
	})
}
