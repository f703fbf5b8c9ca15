package apps

import (
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/agentcalls"
	"github.com/muster-cloud/muster/registry/internal/catalog"
	"github.com/muster-cloud/muster/registry/internal/controller"
	"github.com/muster-cloud/muster/registry/internal/core"
	"github.com/muster-cloud/muster/registry/internal/fleet"
	"github.com/muster-cloud/muster/registry/internal/heartbeats"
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
	heartbeats *heartbeats.Registry
	catalog    *catalog.Registry
	agentcalls *agentcalls.Registry
	fleet      *fleet.Registry

	Stopwatches core.Stopwatches
	unsettled   controller.Queue[model.AppID] // apps that are not as they should be
}

// Areas are the other areas that this one calls.
type Areas struct {
	Heartbeats *heartbeats.Registry
	Catalog    *catalog.Registry
	AgentCalls *agentcalls.Registry
	Fleet      *fleet.Registry
}

// New returns the area. It starts nothing.
func New(c *core.Core, uses Areas) *Registry {
	return &Registry{
		Core:       c,
		heartbeats: uses.Heartbeats,
		catalog:    uses.Catalog,
		agentcalls: uses.AgentCalls,
		fleet:      uses.Fleet,
	}
}
