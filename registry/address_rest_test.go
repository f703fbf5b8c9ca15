package registry_test

import (
	"testing"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/network"
)

func TestPlacement_PassesOverANodeWhoseAddressesRest(t *testing.T) {
	t.Parallel()
	inFarm(t, []int{8192, 8192}, func(t *testing.T, f *farm) {
		used := map[model.NodeUID]int{}
		for range network.AddressesPerNode + 1 {
			i := f.launch(t, launch(model.Nano))
			used[i.NodeUID]++
			_, _, err := f.TerminateInstance(ctx, i.ID)
			wantCode(t, err, "")
			f.reportAll()
		}
		same(t, "the launches on the first choice", network.AddressesPerNode, used[f.nodes[0].UID])
		f.runs(webApp(1))
	})
}
