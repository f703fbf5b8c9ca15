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

// serviceWatch selects the events of one subscription to services, by its resolved model.ServiceFilter.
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
	watcher := serviceWatch{
		area:     r,
		scope:    scope,
		node:     &watchedNode{area: r, scope: scope, id: filter.NodeID},
		instance: watchInstance(r.ViewOf(scope), filter.InstanceID),
		others:   *filter,
	}
	watcher.others.NodeID = nil
	if watcher.instance.isSet() {
		watcher.others.InstanceID = nil
	}
	spec := watch.Spec{
		Match: r.ScopedMatch(scope, watcher.match),
		Snapshot: r.ScopedSnapshot(scope, func(v View) []state.Walk {
			matches := watcher.matcherOn(v, watcher.node.uidIn(v))
			return []state.Walk{v.WalkServices(func(service *model.Service) bool {
				return matches(service) && !watcher.instance.isPredecessor(v, instanceOf(v, service))
			})}
		}),
		CheckStart: func() error { return watcher.instance.checkOneInstance(r.ViewOf(scope)) },
		Stale:      func() bool { return watchInstance(r.ViewOf(scope), filter.InstanceID) != watcher.instance },
	}
	if filter.Derived {
		spec.Deriver = watcher
	}
	return r.Hub.Serve(ctx, spec, request)
}

func (w serviceWatch) match(change *model.Change) (deliver, left bool) {
	uid := w.node.advanceTo(change)
	if change.Kind != model.KindService {
		return false, false
	}
	return matchService(change, w.matcherOn(w.area.ViewOf(w.scope), uid))
}

// matcherOn returns the filter as a function, for the node with this uid; "": any node.
func (w serviceWatch) matcherOn(v View, uid model.NodeUID) func(*model.Service) bool {
	matches, _ := fleet.ServiceMatcher(v, &w.others) // cannot fail without a node
	if uid == "" && !w.instance.isSet() {
		return matches
	}
	return func(service *model.Service) bool {
		instance := instanceOf(v, service)
		isOnNode := uid == "" || instance.NodeUID == uid
		return isOnNode && w.instance.matchesInstance(instance) && matches(service)
	}
}

func (w serviceWatch) HasConsequences(change *model.Change) bool { return altersSilence(change) }

// Consequences returns the services of a node that has fallen silent or returned.
func (w serviceWatch) Consequences(cause *model.Change) (found []watch.Consequence) {
	v := w.area.ViewOf(w.scope)
	instances := v.Instances()
	if cause != nil {
		instances = v.InstancesOn(cause.Node.UID)
	}
	healths := w.others.Health
	wantsHealth := func(health model.ServiceHealth) bool {
		return len(healths) == 0 || slices.Contains(healths, health)
	}
	w.others.Health = nil
	matches := w.matcherOn(v, w.node.uidIn(v))
	for instance := range instances {
		for _, service := range state.LiveServicesOf(v, instance.ID) {
			mayHaveMatched := wantsHealth(service.Health) || wantsHealth(model.HealthBad)
			if !mayHaveMatched || !v.SeesService(service) || !matches(service) {
				continue
			}
			change := state.PresentService(v, service)
			health := fleet.HealthOf(v, service)
			change.Reason = health.Reason
			severity := explain.SeverityOn(v, change, v.NodeByUID(instance.NodeUID))
			hasLeft := !wantsHealth(health.Health)
			found = append(found, watch.Consequence{Change: change, Severity: severity, Left: hasLeft})
		}
	}
	return found
}
