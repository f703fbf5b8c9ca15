package registry

import (
	"context"
	"maps"
	"slices"
	"sync/atomic"

	"github.com/muster-cloud/muster/model"
)

// CanonicalInput is what a requestId's hash is made of.
func CanonicalInput(input any) string { return string(canonicalInput(input)) }

// CountRows has n count the rows of the state that are read.
func CountRows(r *Registry, n *atomic.Int64) { r.commits.CountRows(n) }

// OutdatedEntries returns what the publish policy would write now, after evaluating only the affected services and
// after evaluating all. The policy must not run meanwhile.
func OutdatedEntries(ctx context.Context, r *Registry) (affected, all map[string]*model.Entry) {
	defer lockHub(r)
	g := r.policy.clone()
	changes, known := g.changes.next(ctx, r.Hub)
	v := r.View()
	affected = r.outdatedEntries(v, g, g.due(v, changes, known))
	return affected, r.outdatedEntries(v, r.policy.clone(), dueServices{all: true})
}

// UncheckedNodes returns the nodes whose conditions have changed and that the next sweep would not check.
func UncheckedNodes(ctx context.Context, r *Registry) (missed []model.NodeID) {
	defer lockHub(r)
	from := &r.conditionChecks
	checks := conditionChecks{nodes: maps.Clone(from.nodes), changes: from.changes, full: from.full}
	v, due := r.dueNodes(ctx, &checks)
	for n := range v.LiveNodes() {
		if !slices.Contains(due, n) && !slices.Equal(n.Conditions, r.nodeConditions(v, n)) {
			missed = append(missed, n.ID)
		}
	}
	return missed
}

// lockHub locks and unlocks the hub, which changes nothing. The goroutines of the registry lock it before they write to
// what a test has read, so that the race detector knows the order.
func lockHub(r *Registry) { r.Hub.SetFloor(model.Position{}) }

func (g *publishPolicy) clone() *publishPolicy {
	c := *g
	c.well, c.waiting, c.again.ids = maps.Clone(g.well), maps.Clone(g.waiting), maps.Clone(g.again.ids)
	c.keys = maps.Clone(g.keys)
	for id, keys := range c.keys {
		c.keys[id] = slices.Clone(keys)
	}
	return &c
}

// HideValues replaces the values of variables in a text.
var HideValues = hideValues
