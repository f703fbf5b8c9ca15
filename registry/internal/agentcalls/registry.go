package agentcalls

import (
	"context"
	"slices"

	"github.com/muster-cloud/muster/registry/internal/core"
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

	Requests agentRequests
	readers  readers
	nudges   chan state.Nudge
}

// New returns the area. It starts nothing.
func New(c *core.Core) *Registry {
	r := &Registry{Core: c}
	r.nudges = make(chan state.Nudge, 1024)
	return r
}

// Run sends nudges until ctx ends.
func (r *Registry) Run(ctx context.Context) error {
	return core.RunAll(ctx, slices.Repeat([]func(context.Context) error{r.sendNudges}, nudgers)...)
}
