package insight_test

import (
	"testing"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/core/fixture/watchtest"
	"github.com/muster-cloud/muster/server/externalcheck"
	"github.com/muster-cloud/muster/server/registry"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
)

// appCluster is a watchtest.Cluster with the platform, and with disks.
type appCluster struct {
	*watchtest.Cluster
	registry *registry.Registry
}

func newAppCluster(t *testing.T, nodeNames ...string) *appCluster {
	t.Helper()
	withChecks := func(r *registry.Registry) { r.NewChecker = externalcheck.New }
	server := fixture.Open(t, fixture.Setup{Opts: watchtest.Options(), Opened: withChecks})
	disks := &fixture.Disks{
		Volumes: map[model.NodeUID]map[string]string{},
		IdsOn:   map[model.NodeUID]map[string]string{},
		Backups: map[string][]model.VolumeBackup{},
		Content: map[string]string{},
	}
	c := &appCluster{Cluster: watchtest.ClusterOn(t, server.Server, nodeNames...), registry: server.Registry}
	c.Complete = disks.Work
	return c
}

// shopProject returns the project shop: the app db with the volume rows, and the app web with a command.
func shopProject(webCommand string) model.ApplyProjectInput {
	return fixture.ShopFile("db @rows", "web="+webCommand)
}

// deployShopProject applies the project shop, and waits until its apps run.
func (c *appCluster) deployShopProject(t *testing.T) {
	t.Helper()
	_, _, err := c.registry.Versions.Apply(fixture.Ctx, shopProject("web"))
	fixture.NoError(t, err)
	c.Advance(15 * time.Second)
}
