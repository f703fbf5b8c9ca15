package registry

import (
	"context"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/state"
)

// Seen reads the part of the state that a caller's key permits.
type Seen struct {
	r     *Registry
	sight state.Scope
}

// Seen returns the state that the context's principal may read.
func (r *Registry) Seen(ctx context.Context) Seen { return Seen{r, state.ScopeOf(ctx)} }

func (s Seen) view() View {
	v := s.r.View()
	v.Scope = s.sight
	return v
}

// Node returns the node of that id or uid, or nil when there is none.
func (r *Registry) Node(id string) *model.Node { return Seen{r: r}.Node(id) }

// Nodes does the same as Seen.Nodes for the whole cluster.
func (r *Registry) Nodes(f *model.NodeFilter, page model.PageInput) (*model.NodeConnection, error) {
	return Seen{r: r}.Nodes(f, page)
}

// Instance returns the instance, or nil when there is none.
func (r *Registry) Instance(id model.InstanceID) *model.Instance { return Seen{r: r}.Instance(id) }

// Instances does the same as Seen.Instances for the whole cluster.
func (r *Registry) Instances(f *model.InstanceFilter, page model.PageInput) (*model.InstanceConnection, error) {
	return Seen{r: r}.Instances(f, page)
}

// ClusterHealth does the same as Seen.ClusterHealth for the whole cluster.
func (r *Registry) ClusterHealth() *model.ClusterHealth { return Seen{r: r}.ClusterHealth() }

// wholeCluster returns FORBIDDEN for a key that is limited to a part of the cluster.
func wholeCluster(ctx context.Context) error {
	if state.ScopeOf(ctx).All() {
		return nil
	}
	p := model.PrincipalOf(ctx)
	return model.Errorf(model.Forbidden, "the key %s (%s) is limited to a part of the cluster, but this operation affects all of it: use a key without a scope", p.Key, p.Name)
}

// speaker returns the node of a calling agent. UNKNOWN_NODE: the agent must register again; SUPERSEDED: it must stop;
// FORBIDDEN: the key belongs to another node.
func (r *Registry) speaker(ctx context.Context, v View, uid model.NodeUID, incarnation int64) (*model.Node, error) {
	if err := r.Leading(); err != nil {
		return nil, err
	}
	n := v.NodeByUID(uid)
	if n != nil {
		if err := ownNode(ctx, n.ID, n.UID); err != nil {
			return nil, err
		}
	}
	switch {
	case n == nil || !n.Live() || incarnation > n.Incarnation:
		return nil, unknownNode(uid)
	case incarnation < n.Incarnation:
		return nil, superseded(n)
	}
	return n, nil
}

// ownNode returns FORBIDDEN for a NODE key that belongs to another node.
func ownNode(ctx context.Context, id model.NodeID, uid model.NodeUID) error {
	p := model.PrincipalOf(ctx)
	if p.Role != model.NodeAgent {
		return nil
	}
	if p.NodeUID != "" && uid != "" && p.NodeUID != uid || id != "" && !p.Scope.HasNode(id) {
		return model.Errorf(model.Forbidden, "the key %s (%s) belongs to another node: to give this machine its own key, run muster token create, and here muster agent --join TOKEN@HOST", p.Key, p.Name)
	}
	return nil
}
