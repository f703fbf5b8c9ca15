package access

import (
	"github.com/muster-cloud/muster/registry/internal/core"
	"github.com/muster-cloud/muster/registry/internal/heartbeats"
	"github.com/muster-cloud/muster/registry/internal/state"
)

// Short names for the parameters of mutations.
type (
	View   = state.View
	Writes = state.Writes
)

// Area authenticates callers, and issues and revokes their credentials. Its methods are safe for concurrent use.
type Area struct {
	*core.Core
	heartbeats *heartbeats.Area

	signIns signIns
}

// New returns the area. It starts nothing.
func New(c *core.Core, h *heartbeats.Area) *Area {
	return &Area{Core: c, heartbeats: h}
}
