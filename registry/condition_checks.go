package registry

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/state"
)

// conditionChecks records which nodes may have other conditions than the stored ones.
type conditionChecks struct {
	mu    sync.Mutex
	nodes map[model.NodeUID]bool

	changes recentChanges // used only by the sweeper
	full    time.Time     // when the sweeper last checked all nodes
}

// add has the next sweep check some nodes.
func (c *conditionChecks) add(nodes ...model.NodeUID) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.nodes == nil {
		c.nodes = map[model.NodeUID]bool{}
	}
	for _, uid := range nodes {
		c.nodes[uid] = true
	}
}

func (c *conditionChecks) take() map[model.NodeUID]bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	taken := c.nodes
	c.nodes = nil
	if taken == nil {
		taken = map[model.NodeUID]bool{}
	}
	return taken
}

// dueNodes returns a view and its live nodes whose conditions may have changed, in order of their id. These are nodes
// with other conditions in their heartbeat, with a change of the node, its instances or its services, or with services
// that fail repeatedly, whose conditions end by the passing of time.
func (r *Registry) dueNodes(ctx context.Context, c *conditionChecks) (View, []*model.Node) {
	changes, known := c.changes.next(ctx, r.Hub)
	due := c.take()
	v := r.View()
	if !known || time.Since(c.full) >= fullEvery {
		c.full = time.Now()
		return v, slices.Collect(v.LiveNodes())
	}
	for _, id := range r.flaps.ids() {
		if s := v.Service(id); s != nil {
			due[state.NodeOf(v.AnyInstance(s.InstanceID))] = true
		}
	}
	for _, change := range changes {
		switch {
		case change.Node != nil:
			due[change.Node.UID] = true
		case change.Instance != nil:
			due[change.Instance.NodeUID] = true
			if change.Previous != nil {
				due[change.Previous.NodeUID] = true
			}
		case change.Service != nil:
			due[state.NodeOf(v.AnyInstance(change.Service.InstanceID))] = true
		}
	}
	var nodes []*model.Node
	for uid := range due {
		if n := v.NodeByUID(uid); n != nil && n.Live() {
			nodes = append(nodes, n)
		}
	}
	slices.SortFunc(nodes, func(a, b *model.Node) int { return strings.Compare(string(a.ID), string(b.ID)) })
	return v, nodes
}
