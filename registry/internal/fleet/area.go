package fleet

import (
	"sync"
	"sync/atomic"

	"github.com/muster-cloud/muster/registry/internal/access"
	"github.com/muster-cloud/muster/registry/internal/catalog"
	"github.com/muster-cloud/muster/registry/internal/core"
	"github.com/muster-cloud/muster/registry/internal/heartbeats"
	"github.com/muster-cloud/muster/registry/internal/network"
	"github.com/muster-cloud/muster/registry/internal/state"
)

// Short names for the parameters of mutations.
type (
	View   = state.View
	Writes = state.Writes
)

// Area launches, changes and lists instances, and manages the nodes that they run on. Its methods are safe for
// concurrent use.
type Area struct {
	*core.Core
	network    *network.Area
	heartbeats *heartbeats.Area
	access     *access.Area
	catalog    *catalog.Area

	retriesWaiting atomic.Bool // since the last PlaceOnFreedMemory, room was counted that no commit may free
	overuses       sync.Map    // of overuse, by the name of the node
}

// Areas are the other areas that this one calls.
type Areas struct {
	Network    *network.Area
	Heartbeats *heartbeats.Area
	Access     *access.Area
	Catalog    *catalog.Area
}

// New returns the area. It starts nothing.
func New(c *core.Core, uses Areas) *Area {
	return &Area{
		Core:       c,
		network:    uses.Network,
		heartbeats: uses.Heartbeats,
		access:     uses.Access,
		catalog:    uses.Catalog,
	}
}
