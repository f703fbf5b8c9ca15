package testrestores

import (
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/core/fleet"
	"github.com/muster-cloud/muster/server/core/services"
	"github.com/muster-cloud/muster/server/platform/apps"
	"github.com/muster-cloud/muster/server/platform/data/backups"
	"github.com/muster-cloud/muster/server/resources/agentcalls"
)

// Short names for the parameters of mutations.
type (
	View   = state.View
	Writes = state.Writes
)

// Area restores backups into temporary volumes, and tries their apps on them. Its methods are safe for concurrent use.
type Area struct {
	*base.Core
	jobs     backups.Jobs
	fleet    *fleet.Area
	services *services.Area
	apps     *apps.Area
	copier   Copier
	agents   *agentcalls.Area
}

// Areas are the other areas that this one calls.
type Areas struct {
	Jobs       backups.Jobs
	Fleet      *fleet.Area
	Services   *services.Area
	Apps       *apps.Area
	Copier     Copier
	AgentCalls *agentcalls.Area
}

// New returns the area. It starts nothing.
func New(c *base.Core, uses Areas) *Area {
	return &Area{
		Core:     c,
		jobs:     uses.Jobs,
		fleet:    uses.Fleet,
		services: uses.Services,
		apps:     uses.Apps,
		copier:   uses.Copier,
		agents:   uses.AgentCalls,
	}
}

// RowTypes returns the types of the rows that this area stores.
func RowTypes() []state.RowType {
	return []state.RowType{testSetting.RowType(testKey)}
}
