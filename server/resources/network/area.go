package network

import (
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/state"
)

// Short names for the parameters of mutations.
type (
	View = state.View
)

// Area assigns subnets and addresses, and streams each node's peers to it. Its methods are safe for concurrent use.
type Area struct {
	*base.Core

	networkDigest uint64 // of Opts.InstanceNetwork
	PeerLog       peerLog
	followers     *Followers
	paths         pathReports
}

// New returns the area. It starts nothing.
func New(c *base.Core) *Area {
	r := &Area{Core: c, followers: newFollowers()}
	r.paths.byNode = map[model.NodeUID]*pathReport{}
	r.networkDigest = state.PeerDigest(c.Opts.InstanceNetwork.String())
	c.PortHolds().Against = r.heldPorts
	return r
}

// RowTypes returns the types of the rows that this area stores.
func RowTypes() []state.RowType {
	return []state.RowType{freedAddresses.RowType("")}
}
