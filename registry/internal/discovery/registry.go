package discovery

import (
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

	FeedState feedState
	policy    *publishPolicy   // used only by Run
	published publishedEntries // used only by Run
}

// New returns the area. It starts nothing.
func New(c *core.Core, h *heartbeats.Registry, f *fleet.Registry) *Registry {
	r := &Registry{Core: c, heartbeats: h, fleet: f}
	r.FeedState.asOf = c.Opts.Now()
	r.policy = newPublishPolicy()
	return r
}
