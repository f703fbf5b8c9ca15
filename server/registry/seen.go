package registry

import (
	"context"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
)

// Seen reads the part of the state that a caller's key permits.
type Seen struct {
	r     *Registry
	scope state.Scope
}

// Seen returns the state that the context's principal may read.
func (r *Registry) Seen(ctx context.Context) Seen { return Seen{r, state.ScopeOf(ctx)} }

// ClusterHealth does the same as Seen.ClusterHealth for the whole cluster.
func (r *Registry) ClusterHealth() *model.ClusterHealth {
	return r.Insight.ClusterHealth(state.Everything)
}

// Service returns the service, or nil when there is none.
func (r *Registry) Service(id model.ServiceID) *model.Service {
	return r.View().Service(id)
}
