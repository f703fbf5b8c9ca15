package registry

import (
	"context"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/core"
)

// ClusterHealth returns the number of nodes and instances by status, and the conditions that hold, including
// those of the platform.
func (s Seen) ClusterHealth() *model.ClusterHealth { return s.r.Insight.ClusterHealth(s.scope) }

// ClusterHealth does the same as Seen.ClusterHealth for the whole cluster.
func (r *Registry) ClusterHealth() *model.ClusterHealth {
	return r.Insight.ClusterHealth(state.Everything)
}

// StateAt returns a registry that answers queries with the objects of a past moment. It must not be used for mutations
// or for subscriptions to changes. It lacks what the change log lacks: secrets, output and heartbeats.
// COMPACTED: the change log no longer has that moment.
func (r *Registry) StateAt(ctx context.Context, m model.Moment) (*Registry, error) {
	p, err := r.Insight.LoadPast(ctx, m)
	if err != nil {
		return nil, err
	}
	then := &Registry{}
	core.New(p.Core, then.attach)
	then.Insight.ShowPast(p)
	return then, nil
}
