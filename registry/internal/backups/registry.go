package backups

import (
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/apps"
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
	fleet      *fleet.Registry
	apps       *apps.Registry

	volumeKey   volumeKeyCache
	withVolumes controller.Queue[model.AppID]
	rescan      rescan // only for Run
}

// New returns the area. It starts nothing.
func New(c *core.Core, h *heartbeats.Registry, f *fleet.Registry, a *apps.Registry) *Registry {
	return &Registry{Core: c, heartbeats: h, fleet: f, apps: a}
}
