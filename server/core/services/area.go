package services

import (
	"time"

	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/core/fleet"
	"github.com/muster-cloud/muster/server/core/heartbeats"
	"github.com/muster-cloud/muster/server/resources/agentcalls"
	"github.com/muster-cloud/muster/server/resources/catalog"
	"github.com/muster-cloud/muster/server/resources/network"
)

// Short names for the parameters of mutations.
type (
	View   = state.View
	Writes = state.Writes
)

// Area registers, deploys, changes and lists services. Its methods are safe for concurrent use.
type Area struct {
	*base.Core
	network    *network.Area
	heartbeats *heartbeats.Area
	catalog    *catalog.Area
	agentcalls *agentcalls.Area
	fleet      *fleet.Area

	CheckOutputs checkOutputs
	protected    protectedNetworks
	leases       leaseClock
	renewed      renewedLeases
	leasesDueAt  time.Time // when RemoveExpiredLeases next looks at them
}

// Areas are the other areas that this one calls.
type Areas struct {
	Network    *network.Area
	Heartbeats *heartbeats.Area
	Catalog    *catalog.Area
	AgentCalls *agentcalls.Area
	Fleet      *fleet.Area
}

// New returns the area. It starts nothing.
func New(c *base.Core, uses Areas) *Area {
	return &Area{
		Core:       c,
		network:    uses.Network,
		heartbeats: uses.Heartbeats,
		catalog:    uses.Catalog,
		agentcalls: uses.AgentCalls,
		fleet:      uses.Fleet,
	}
}
