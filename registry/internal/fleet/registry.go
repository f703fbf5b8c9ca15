package fleet

import (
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

// Registry is this area of the registry, with its state in memory. Its methods are safe for concurrent use.
type Registry struct {
	*core.Core
	network    *network.Registry
	heartbeats *heartbeats.Registry
	access     *access.Registry
	catalog    *catalog.Registry

	CheckOutputs checkOutputs
}

// Areas are the other areas that this one calls.
type Areas struct {
	Network    *network.Registry
	Heartbeats *heartbeats.Registry
	Access     *access.Registry
	Catalog    *catalog.Registry
}

// New returns the area. It starts nothing.
func New(c *core.Core, uses Areas) *Registry {
	return &Registry{
		Core:       c,
		network:    uses.Network,
		heartbeats: uses.Heartbeats,
		access:     uses.Access,
		catalog:    uses.Catalog,
	}
}
