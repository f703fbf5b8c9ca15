package backups

import (
	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/apps"
	"github.com/muster-cloud/muster/registry/internal/controller"
	"github.com/muster-cloud/muster/registry/internal/core"
	"github.com/muster-cloud/muster/registry/internal/fleet"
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
	fleet *fleet.Registry
	apps  *apps.Registry

	volumeKey   volumeKeyCache
	withVolumes controller.Queue[model.AppID]
}

// New returns the area. It starts nothing.
func New(c *core.Core, f *fleet.Registry, a *apps.Registry) *Registry {
	return &Registry{Core: c, fleet: f, apps: a}
}
