package discovery_test

import (
	"fmt"
	"testing"
	"testing/synctest"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/core/fixture"
)

// The feed learns that an entry is retired when its owner takes the service out. A failure retires nothing, but the
// owner's decision also counts after a failure.
func TestRetire_FollowsTheOwnersDecision(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		name string
		act  func(cluster *fixture.Host, web *model.Service) error
	}{
		{
			name: "maintenance",
			act: func(cluster *fixture.Host, web *model.Service) error {
				_, err := cluster.SetMaintenance(fixture.Ctx, model.SetMaintenanceInput{ServiceID: web.ID})
				return err
			},
		},
		{
			name: "removal",
			act: func(cluster *fixture.Host, web *model.Service) error {
				_, _, err := cluster.Services.RemoveService(fixture.Ctx, web.ID)
				return err
			},
		},
		{
			name: "stop of its instance",
			act: func(cluster *fixture.Host, _ *model.Service) error {
				_, _, err := cluster.Fleet.StopInstance(fixture.Ctx, cluster.TheInstance.ID)
				return err
			},
		},
	} {
		for _, failsFirst := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s, after a failure: %t", test.name, failsFirst), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					feed := &fixture.Feed{}
					cluster := startClusterWithOneInstance(t, fixture.Setup{Feed: feed})
					web := deployService(t, cluster, serviceWithEntry("web"))
					reportServices(t, cluster, healthy(web))
					entry := wantOneEntry(t, cluster.Server, "web")
					if failsFirst {
						reportServices(t, cluster, unhealthy(web))
						wantNoEntry(t, cluster.Server, "web")
					}
					wantRetired(t, feed)

					fixture.NoError(t, test.act(cluster, web))

					wantRetired(t, feed, entry.Key)
				})
			})
		}
	}
}

// The state has no record of a withdrawn entry. A server that has restarted since the failure retires it nevertheless.
func TestRetire_ReachesAnEntryThatLeftBeforeARestart(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		cluster := startClusterWithOneInstance(t, fixture.Setup{Dir: dir, Feed: &fixture.Feed{}})
		web := deployService(t, cluster, serviceWithEntry("web"))
		reportServices(t, cluster, healthy(web))
		entry := wantOneEntry(t, cluster.Server, "web")
		reportServices(t, cluster, unhealthy(web))
		wantNoEntry(t, cluster.Server, "web")
		cluster.Stop()
		feed := &fixture.Feed{}
		server := fixture.Open(t, fixture.Setup{Dir: dir, Feed: feed})
		wantRetired(t, feed)

		_, err := server.SetMaintenance(fixture.Ctx, model.SetMaintenanceInput{ServiceID: web.ID})

		fixture.NoError(t, err)
		wantRetired(t, feed, entry.Key)
	})
}

// Services can share an entry. It is retired only when all of them are, because a failed one may still serve.
func TestRetire_WaitsForAllOwners(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		feed := &fixture.Feed{}
		cluster := startClusterWithOneInstance(t, fixture.Setup{Feed: feed})
		twin := serviceWithEntry("twin")
		twin.Port = 81
		twin.RegisterWhenStable[0].Service, twin.RegisterWhenStable[0].Port = "web", new(80)
		first, second := deployService(t, cluster, serviceWithEntry("web")), deployService(t, cluster, twin)
		reportServices(t, cluster, healthy(first), healthy(second))
		entry := wantOneEntry(t, cluster.Server, "web")
		reportServices(t, cluster, unhealthy(first), unhealthy(second))
		wantNoEntry(t, cluster.Server, "web")

		_, err := cluster.SetMaintenance(fixture.Ctx, model.SetMaintenanceInput{ServiceID: first.ID})
		fixture.NoError(t, err)
		wantRetired(t, feed)

		_, err = cluster.SetMaintenance(fixture.Ctx, model.SetMaintenanceInput{ServiceID: second.ID})
		fixture.NoError(t, err)
		wantRetired(t, feed, entry.Key)
	})
}

func TestRetire_CountsADeregistration(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		feed := &fixture.Feed{}
		server := fixture.Open(t, fixture.Setup{Feed: feed})
		entry, _, err := server.Discovery.Register(fixture.Ctx,
			model.RegisterInput{Cluster: "prod", Protocol: "tcp", Service: "db", Address: "10.0.0.5"})
		fixture.NoError(t, err)
		wantRetired(t, feed)

		_, _, err = server.Discovery.Deregister(fixture.Ctx,
			model.DeregisterInput{Cluster: "prod", Protocol: "tcp", Service: "db", Address: "10.0.0.5"})

		fixture.NoError(t, err)
		wantRetired(t, feed, entry.Key)
	})
}

// wantRetired awaits the publishing, and expects that the feed was told to retire exactly the entries with these keys.
func wantRetired(t *testing.T, feed *fixture.Feed, keys ...string) {
	t.Helper()
	awaitPublishing()
	var got []string
	for _, entry := range feed.Retired() {
		got = append(got, model.OwnEntryKey(entry))
	}
	fixture.Equal(t, "retired entries", keys, got)
}
