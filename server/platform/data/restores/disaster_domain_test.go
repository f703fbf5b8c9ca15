package restores_test

import (
	"testing"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
	"github.com/muster-cloud/muster/server/resources/hosts"
)

func TestRecovery_OfTheClusterOpensNoPath(t *testing.T) {
	withDev(t, func(t *testing.T, s devSite) {
		const site, path = "site.localhost", "site.localhost/admin"
		isServed := func() bool { return hosts.RoutesOf(s.View(), []string{site}).Serves(path) }
		place := t.TempDir()
		s.UsePlace(t, place)
		public := []model.HostInput{{Host: site, Port: new(80)}}
		s.must(s.Fleet.UpdateInstance(fixture.Ctx, model.UpdateInstanceInput{ID: "dev", Hosts: public}))
		admin := launchOf("admin", "")
		admin.Hosts = []model.HostInput{{Host: path, Port: new(80), AllowFrom: []string{"192.0.2.1"}}}
		s.must(s.Fleet.LaunchInstance(fixture.Ctx, admin))
		s.backUp()

		recovery := burnDown(s.Cluster, t, place)
		fixture.Equal(t, "whether the path is served without its instance", false, isServed())
		s.Has(recovery.Cautions, path+" answers 403")

		admin.NodeID = nil
		careless := admin
		careless.Hosts = []model.HostInput{{Host: path, Port: new(80)}}
		fixture.WantText(t, s.try(s.Fleet.LaunchInstance(fixture.Ctx, careless)), "PATH_OPENED:"+path)
		careless.Hosts[0].Public = new(true)
		s.must(s.Fleet.LaunchInstance(fixture.Ctx, careless))
		fixture.Equal(t, "whether the path is served after the launch", true, isServed())
		fixture.Equal(t, "the closed paths", 0, len(hosts.DescribeClosedPaths(s.View())))
	})
}
