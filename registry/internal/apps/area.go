package apps

import (
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/agentcalls"
	"github.com/muster-cloud/muster/registry/internal/catalog"
	"github.com/muster-cloud/muster/registry/internal/controller"
	"github.com/muster-cloud/muster/registry/internal/core"
	"github.com/muster-cloud/muster/registry/internal/fleet"
	"github.com/muster-cloud/muster/registry/internal/heartbeats"
	"github.com/muster-cloud/muster/registry/internal/network"
	"github.com/muster-cloud/muster/registry/internal/services"
	"github.com/muster-cloud/muster/registry/internal/state"
)

// Short names for the parameters of mutations.
type (
	View   = state.View
	Writes = state.Writes
)

// Area deploys apps, and reconciles their replicas with their releases. Its methods are safe for concurrent use.
type Area struct {
	*core.Core
	network    *network.Area
	heartbeats *heartbeats.Area
	catalog    *catalog.Area
	agentcalls *agentcalls.Area
	fleet      *fleet.Area
	services   *services.Area

	Stopwatches core.Stopwatches
	queue       controller.Queue[model.AppID]
	waiting     waitingApps // only Run uses it
	oneOffs     oneOffUses
	fronts      frontProbes
}

// Areas are the other areas that this one calls.
type Areas struct {
	Network    *network.Area
	Heartbeats *heartbeats.Area
	Catalog    *catalog.Area
	AgentCalls *agentcalls.Area
	Fleet      *fleet.Area
	Services   *services.Area
}

// New returns the area. It starts nothing.
func New(c *core.Core, uses Areas) *Area {
	return &Area{
		Core:       c,
		network:    uses.Network,
		heartbeats: uses.Heartbeats,
		catalog:    uses.Catalog,
		agentcalls: uses.AgentCalls,
		fleet:      uses.Fleet,
		services:   uses.Services,
		waiting:    waitingApps{},
	}
}
