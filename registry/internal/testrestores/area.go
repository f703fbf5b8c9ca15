package testrestores

import (
	"github.com/muster-cloud/muster/registry/internal/agentcalls"
	"github.com/muster-cloud/muster/registry/internal/apps"
	"github.com/muster-cloud/muster/registry/internal/backups"
	"github.com/muster-cloud/muster/registry/internal/core"
	"github.com/muster-cloud/muster/registry/internal/fleet"
	"github.com/muster-cloud/muster/registry/internal/state"
)

// Short names for the parameters of mutations.
type (
	View   = state.View
	Writes = state.Writes
)

// Area restores backups into temporary volumes, and tries their apps on them. Its methods are safe for concurrent use.
type Area struct {
	*core.Core
	jobs   backups.Jobs
	fleet  *fleet.Area
	apps   *apps.Area
	copier Copier
	agents *agentcalls.Area
}

// Areas are the other areas that this one calls.
type Areas struct {
	Jobs       backups.Jobs
	Fleet      *fleet.Area
	Apps       *apps.Area
	Copier     Copier
	AgentCalls *agentcalls.Area
}

// New returns the area. It starts nothing.
func New(c *core.Core, uses Areas) *Area {
	return &Area{
		Core:   c,
		jobs:   uses.Jobs,
		fleet:  uses.Fleet,
		apps:   uses.Apps,
		copier: uses.Copier,
		agents: uses.AgentCalls,
	}
}
