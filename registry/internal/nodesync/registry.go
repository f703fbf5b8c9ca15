package nodesync

import (
	"sync/atomic"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/agentcalls"
	"github.com/muster-cloud/muster/registry/internal/core"
	"github.com/muster-cloud/muster/registry/internal/fleet"
	"github.com/muster-cloud/muster/registry/internal/heartbeats"
	"github.com/muster-cloud/muster/registry/internal/network"
	"github.com/muster-cloud/muster/registry/internal/state"
	"github.com/muster-cloud/muster/registry/internal/volumes"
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
	volumes    *volumes.Registry
	heartbeats *heartbeats.Registry
	agentcalls *agentcalls.Registry
	fleet      *fleet.Registry

	participants []Participant
	start        *model.ServerStart // the start of this server; nil: the store does not record starts
	Ignored      atomic.Int64       // counts the ignored parts of reports
}

// Areas are the other areas that this one calls.
type Areas struct {
	Network    *network.Registry
	Volumes    *volumes.Registry
	Heartbeats *heartbeats.Registry
	AgentCalls *agentcalls.Registry
	Fleet      *fleet.Registry
}

// New returns the area. It starts nothing.
func New(c *core.Core, uses Areas, participants ...Participant) *Registry {
	r := &Registry{
		Core:       c,
		network:    uses.Network,
		volumes:    uses.Volumes,
		heartbeats: uses.Heartbeats,
		agentcalls: uses.AgentCalls,
		fleet:      uses.Fleet,
	}
	r.participants = participants
	return r
}

// LoadStart reads the record of this server's start, against which reports reveal a restored database.
func (r *Registry) LoadStart() { r.start = r.View().Meta().Lineage.Newest() }
