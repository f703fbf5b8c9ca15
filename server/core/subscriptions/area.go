package subscriptions

import (
	"context"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/state"
	"github.com/muster-cloud/muster/server/base/watch"
	"github.com/muster-cloud/muster/server/health/explain"
)

// View is an immutable snapshot of the state.
type View = state.View

// Area serves the subscriptions to nodes, instances, services and health. Its methods are safe for concurrent use.
type Area struct {
	*base.Core
	judge Judge
}

// Judge rates objects with the facts of all areas. Package inspect implements it.
type Judge interface {
	// QuickExplainerOf returns an explainer of a view, with the symptoms of the last poll.
	QuickExplainerOf(ctx context.Context, v View) explain.Explainer
	// WatchedRating rates an owner, a project, a domain or a condition of the present state. The reason may be empty.
	WatchedRating(explainer explain.Explainer, object *model.Change) explain.Rating
}

// New returns the area. It starts nothing.
func New(shared *base.Core, judge Judge) *Area {
	area := &Area{shared, judge}
	if shared.Hub != nil { // a past state has none
		shared.Hub.SetLabeler(area.labelsOfAffected)
	}
	return area
}

// WatchNodes streams the changes of the nodes that match the filter.
func (r *Area) WatchNodes(
	ctx context.Context, filter *model.NodeFilter, request watch.Request,
) (<-chan *model.Event, error) {
	if filter != nil && len(filter.Severity) > 0 {
		return nil, base.SeverityNotWatchable()
	}
	return r.Hub.Serve(ctx, watch.Spec{
		Deriver: nodeDeriver{area: r, scope: state.ScopeOf(ctx), filter: filter},
		Match: r.ScopedMatch(state.ScopeOf(ctx), func(change *model.Change) (bool, bool) {
			return matchNode(change, filter)
		}),
		Snapshot: r.ScopedSnapshot(state.ScopeOf(ctx), func(v View) []state.Walk {
			return []state.Walk{v.WalkNodes(filter.Matches)}
		}),
	}, request)
}

// WatchHealth streams changes of health: the status of nodes, instances and services, and the conditions of the
// cluster. With a filter by instance, it includes the changes of the instance's node. Derived events keep the last
// severity and reason of each object current, as when its node falls silent.
func (r *Area) WatchHealth(
	ctx context.Context, filter *model.HealthFilter, request watch.Request,
) (<-chan *model.Event, error) {
	scope := state.ScopeOf(ctx)
	watcher, err := r.newHealthWatch(scope, filter)
	if err != nil {
		return nil, err
	}
	explainer := func() explain.Explainer { return r.judge.QuickExplainerOf(ctx, r.ViewFor(ctx)) }
	deriver := selectingDeriver{healthDeriver{watcher, explainer}}
	wantsKind := func(object *model.Change) bool { return watcher.wantsKind(object.Kind) }
	return r.Hub.Serve(ctx, watch.Spec{
		Deriver:    r.withScopeExits(scope, deriver, wantsKind),
		Labels:     watcher.selector.forDispatcher(watcher.instance),
		Interrupts: r.interruptionsOf(scope),
		CheckStart: watcher.checkObjects,
		Describe:   deriver.rateChange,
		Match: r.ScopedMatch(scope, func(change *model.Change) (bool, bool) {
			watcher.node.advanceTo(change)
			return watcher.match(change)
		}),
		Snapshot: r.ScopedSnapshot(scope, func(v View) []state.Walk {
			watcher.node.refresh()
			return r.withRatings(r.judge.QuickExplainerOf(ctx, v), watcher.snapshot(v))
		}),
		Stale: func() bool {
			current, err := r.newHealthWatch(scope, filter)
			return err != nil || current.instance != watcher.instance || current.service != watcher.service
		},
	}, request)
}
