package inspect

import (
	"net/netip"
	"slices"

	"github.com/muster-cloud/muster/server/health/explain"
)

func (f facts) ServerMove() explain.ServerMove {
	if f.past != nil || !f.v.Scope.All() {
		return explain.ServerMove{}
	}
	lost, present := f.heartbeats.LostServerAddress(f.v)
	isOfInstances := func(address netip.AddrPort) bool { return f.Opts.InstanceNetwork.Contains(address.Addr()) }
	return explain.ServerMove{From: lost, To: slices.DeleteFunc(present, isOfInstances)}
}
