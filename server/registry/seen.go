package registry

import (
	"context"

	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/core"
)

// Seen reads the part of the state that a caller's key permits.
type Seen struct {
	core.Seen
	r     *Registry
	scope state.Scope
}

// Seen returns the state that the context's principal may read.
func (r *Registry) Seen(ctx context.Context) Seen {
	return Seen{r.ControlPlane.Seen(ctx), r, state.ScopeOf(ctx)}
}

func (s Seen) view() View { return s.r.ViewOf(s.scope) }
