package insight

import (
	"cmp"
	"context"
	"slices"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/explain"
	"github.com/muster-cloud/muster/registry/internal/fleet"
	"github.com/muster-cloud/muster/registry/internal/state"
	"github.com/muster-cloud/muster/registry/watch"
)

// serviceWatch is a resolved model.ServiceFilter.
type serviceWatch struct {
	area     *Area
	scope    state.Scope
	node     *watchedNode
	instance watchedName
	others   model.ServiceFilter // without node and instance
}

var _ watch.Deriver = serviceWatch{}

// WatchServices streams the changes of the services that match the filter. A change of their node causes events only
// with filter.Derived.
func (r *Area) WatchServices(
	ctx context.Context, filter *model.ServiceFilter, request watch.Request,
) (<-chan *model.Event, error) {
	filter = cmp.Or(filter, &model.ServiceFilter{})
	if len(filter.Severity) > 0 {
		return nil, severityNotWatchable()
	}
	scope := state.ScopeOf(ctx)
	if _, err := fleet.ServiceMatcher(r.ViewOf(scope), filter); err != nil {
		return nil, err
	}
	w := serviceWatch{
		area:     r,
		scope:    scope,
		node:     &watchedNode{area: r, scope: scope, id: filter.NodeID},
		instance: watchInstance(r.ViewOf(scope), filter.InstanceID),
		others:   *filter,
	}
	w.others.NodeID = nil
	if w.instance.isSet() {
		w.others.InstanceID = nil
	}
	spec := watch.Spec{
		Match: r.ScopedMatch(scope, w.match),
		Snapshot: r.ScopedSnapshot(scope, func(v View) []state.Walk {
			matches := w.matcherOn(v, w.node.uidIn(v))
			return []state.Walk{v.WalkServices(func(s *model.Service) bool {
				return matches(s) && !w.instance.isPredecessor(v, instanceOf(v, s))
			})}
		}),
		CheckStart: func() error { return w.instance.checkOneInstance(r.ViewOf(scope)) },
		Stale:      func() bool { return watchInstance(r.ViewOf(scope), filter.InstanceID) != w.instance },
	}
	if filter.Derived {
		spec.Deriver = w
	}
	return r.Hub.Serve(ctx, spec, request)
}

func (w serviceWatch) match(c *model.Change) (deliver, left bool) {
	uid := w.node.advanceTo(c)
	if c.Kind != model.KindService {
		return false, false
	}
	return matchService(c, w.matcherOn(w.area.ViewOf(w.scope), uid))
}

// matcherOn evaluates the filter, whose node has a uid; "": any node.
func (w serviceWatch) matcherOn(v View, uid model.NodeUID) func(*model.Service) bool {
	matches, _ := fleet.ServiceMatcher(v, &w.others) // cannot fail without a node
	if uid == "" && !w.instance.isSet() {
		return matches
	}
	return func(s *model.Service) bool {
		i := instanceOf(v, s)
		isOnNode := uid == "" || i.NodeUID == uid
		return isOnNode && w.instance.matchesInstance(i) && matches(s)
	}
}

func (w serviceWatch) HasConsequences(c *model.Change) bool { return altersSilence(c) }

// Consequences returns the services of a node that has fallen silent or returned.
func (w serviceWatch) Consequences(cause *model.Change) (found []watch.Consequence) {
	v := w.area.ViewOf(w.scope)
	instances := v.Instances()
	if cause != nil {
		instances = v.InstancesOn(cause.Node.UID)
	}
	healths := w.others.Health
	wantsHealth := func(health model.ServiceHealth) bool { return len(healths) == 0 || slices.Contains(healths, health) }
	w.others.Health = nil
	matches := w.matcherOn(v, w.node.uidIn(v))
	for i := range instances {
		for _, s := range state.LiveServicesOf(v, i.ID) {
			mayHaveMatched := wantsHealth(s.Health) || wantsHealth(model.HealthBad)
			if !mayHaveMatched || !v.SeesService(s) || !matches(s) {
				continue
			}
			c, health := state.PresentService(v, s), fleet.HealthOf(v, s)
			c.Reason = health.Reason
			severity := explain.SeverityOn(v, c, v.NodeByUID(i.NodeUID))
			found = append(found, watch.Consequence{Change: c, Severity: severity, Left: !wantsHealth(health.Health)})
		}
	}
	return found
}
