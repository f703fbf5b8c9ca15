package apps

import (
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/controller"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/core/fleet"
	"github.com/muster-cloud/muster/server/core/heartbeats"
	"github.com/muster-cloud/muster/server/core/services"
	"github.com/muster-cloud/muster/server/core/traffic"
	"github.com/muster-cloud/muster/server/platform"
	"github.com/muster-cloud/muster/server/resources/agentcalls"
	"github.com/muster-cloud/muster/server/resources/catalog"
	"github.com/muster-cloud/muster/server/resources/network"
)

// Short names for the parameters of mutations.
type (
	View   = state.View
	Writes = state.Writes
)

// Area deploys apps, and reconciles their replicas with their releases. Its methods are safe for concurrent use.
type Area struct {
	*base.Core
	network    *network.Area
	heartbeats *heartbeats.Area
	catalog    *catalog.Area
	agentcalls *agentcalls.Area
	fleet      *fleet.Area
	services   *services.Area
	traffic    *traffic.Area
	deps       *platform.Deps

	Stopwatches base.Stopwatches
	queue       controller.Queue[model.AppID]
	waiting     waitingApps // only Run uses it
	oneOffs     oneOffUses
	fronts      frontProbes

	areReplicasLabeled bool // see labelReplicas; only Run uses it
}

// Areas are the other areas that this one calls.
type Areas struct {
	Network    *network.Area
	Heartbeats *heartbeats.Area
	Catalog    *catalog.Area
	AgentCalls *agentcalls.Area
	Fleet      *fleet.Area
	Services   *services.Area
	Traffic    *traffic.Area
}

// New returns the area. It starts nothing.
func New(c *base.Core, deps *platform.Deps, uses Areas) *Area {
	return &Area{
		Core:       c,
		network:    uses.Network,
		heartbeats: uses.Heartbeats,
		catalog:    uses.Catalog,
		agentcalls: uses.AgentCalls,
		fleet:      uses.Fleet,
		services:   uses.Services,
		traffic:    uses.Traffic,
		deps:       deps,
		waiting:    waitingApps{},
	}
}
