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

// Node returns the node of that id or uid, or nil when there is none.
func (r *Registry) Node(id string) *model.Node { return r.View().LiveNode(id) }

// Nodes does the same as Seen.Nodes for the whole cluster.
func (r *Registry) Nodes(f *model.NodeFilter, page model.PageInput) (*model.NodeConnection, error) {
	return r.Insight.Nodes(state.Everything, f, page)
}

// Instance returns the instance, or nil when there is none.
func (r *Registry) Instance(id model.InstanceID) *model.Instance {
	return r.View().Instance(id)
}

// Instances does the same as Seen.Instances for the whole cluster.
func (r *Registry) Instances(f *model.InstanceFilter, page model.PageInput) (*model.InstanceConnection, error) {
	return r.Insight.Instances(state.Everything, f, page)
}

// ClusterHealth does the same as Seen.ClusterHealth for the whole cluster.
func (r *Registry) ClusterHealth() *model.ClusterHealth {
	return r.Insight.ClusterHealth(state.Everything)
}

// Service returns the service, or nil when there is none.
func (r *Registry) Service(id model.ServiceID) *model.Service {
	return r.View().Service(id)
}
