package restores

import (
	"sync/atomic"

	"github.com/muster-cloud/muster/registry/internal/apps"
	"github.com/muster-cloud/muster/registry/internal/backups"
	"github.com/muster-cloud/muster/registry/internal/core"
	"github.com/muster-cloud/muster/registry/internal/fleet"
	"github.com/muster-cloud/muster/registry/internal/hosts"
	"github.com/muster-cloud/muster/registry/internal/services"
	"github.com/muster-cloud/muster/registry/internal/state"
)

// Short names for the parameters of mutations.
type (
	View   = state.View
	Writes = state.Writes
)

// Area restores and imports volumes, and recovers workloads from their backups. Its methods are safe for concurrent
// use.
type Area struct {
	*core.Core
	jobs     backups.Jobs
	fleet    *fleet.Area
	services *services.Area
	apps     *apps.Area
	hosts    *hosts.Area

	recoveryBegan atomic.Int64 // a revision; 0: not yet
}

// Areas are the other areas that this one calls.
type Areas struct {
	Jobs     backups.Jobs
	Fleet    *fleet.Area
	Services *services.Area
	Apps     *apps.Area
	Hosts    *hosts.Area
}

// New returns the area. It starts nothing.
func New(c *core.Core, uses Areas) *Area {
	return &Area{
		Core:     c,
		jobs:     uses.Jobs,
		fleet:    uses.Fleet,
		services: uses.Services,
		apps:     uses.Apps,
		hosts:    uses.Hosts,
	}
}
