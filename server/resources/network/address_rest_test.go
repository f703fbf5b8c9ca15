package network_test

import (
	"testing"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/registry/test/fixture"
	"github.com/muster-cloud/muster/server/resources/network"
)

// When all free addresses of a node were released too recently to be reused, instances are placed on another node.
func TestPlacement_PassesOverANodeWhoseAddressesRest(t *testing.T) {
	t.Parallel()
	fixture.WithCluster(t, []int{8192, 8192}, func(t *testing.T, f *fixture.Cluster) {
		used := map[model.NodeUID]int{}
		for range network.AddressesPerNode + 1 {
			i := f.Launch(t, fixture.Launch(model.Nano))
			used[i.NodeUID]++
			_, _, err := f.Fleet.TerminateInstance(fixture.Ctx, i.ID)
			fixture.NoError(t, err)
			f.ReportAll()
		}
		fixture.Equal(t, "the launches on the first choice", network.AddressesPerNode, used[f.Machines[0].UID])
		f.Runs(fixture.WebApp(1))
	})
}
