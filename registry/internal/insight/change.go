package insight

import (
	"cmp"
	"context"
	"slices"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/core"
	"github.com/muster-cloud/muster/registry/internal/explain"
	"github.com/muster-cloud/muster/registry/internal/fleet"
	"github.com/muster-cloud/muster/registry/internal/state"
	"github.com/muster-cloud/muster/registry/watch"
)

// Changes returns a page of the change log after a cursor, or from the oldest retained change. With an id or name, it
// returns only the changes of that object.
func (r *Area) Changes(
	ctx context.Context, since *model.Cursor, objectID *string, first *int,
) (*model.ChangeConnection, error) {
	limit, err := model.PageInput{First: first}.Limit()
	if err != nil {
		return nil, err
	}
	after := r.Hub.Oldest().Revision
	if since != nil {
		at, err := r.Hub.Check(ctx, *since)
		if err != nil {
			return nil, err
		}
		after = at.Revision
	}
	if objectID != nil {
		if err := model.CheckID("objectId", *objectID); err != nil {
			return nil, err
		}
		id, err := core.ResolveLoggedID(r.ViewFor(ctx), *objectID)
		if err != nil {
			return nil, err
		}
		objectID = &id
	}
	changes, err := r.seenChanges(ctx, objectID, after, limit+1)
	if err != nil {
		return nil, err
	}
	return r.changePage(changes, limit, since != nil), nil
}

// seenBlock is the number of changes read at once for a caller with a limited scope, who may see only a few of them.
const seenBlock = 500

// seenChanges reads the log until it has the wanted number of changes that the caller may see, or until the log ends.
func (r *Area) seenChanges(ctx context.Context, objectID *string, after int64, want int) ([]*model.Change, error) {
	v, s := r.View(), state.ScopeOf(ctx)
	block := want
	if !s.All() {
		block = max(want, seenBlock)
	}
	var seen []*model.Change
	for {
		changes, err := r.changesAfter(ctx, objectID, after, block)
		if err != nil {
			return nil, err
		}
		for _, c := range changes {
			after = c.Revision
			if s.SeesChange(v, c) {
				seen = append(seen, c)
			}
		}
		if len(changes) < block || len(seen) >= want {
			return seen[:min(len(seen), want)], nil
		}
	}
}

func (r *Area) changesAfter(
	ctx context.Context, objectID *string, after int64, limit int,
) ([]*model.Change, error) {
	if objectID == nil {
		return r.History.ChangesAfter(ctx, after, limit)
	}
	return r.History.ChangesOfAfter(ctx, *objectID, after, limit)
}

func (r *Area) changePage(changes []*model.Change, limit int, later bool) *model.ChangeConnection {
	info := &model.PageInfo{HasNextPage: len(changes) > limit, HasPreviousPage: later}
	changes = changes[:min(len(changes), limit)]
	page := &model.ChangeConnection{
		Edges:    make([]*model.ChangeEdge, 0, len(changes)),
		PageInfo: info,
		Oldest:   r.Hub.Oldest(),
	}
	for _, c := range changes {
		page.Edges = append(page.Edges, &model.ChangeEdge{Cursor: c.Cursor(), Node: c})
	}
	if n := len(changes); n > 0 {
		start, end := changes[0].Cursor().String(), changes[n-1].Cursor().String()
		info.StartCursor, info.EndCursor = &start, &end
	}
	return page
}

// LastChanges returns the n newest changes of each object, newest first. It reads the log once.
func (r *Area) LastChanges(ctx context.Context, objectIDs []string, n int) (map[string][]*model.Change, error) {
	found, err := r.History.LastChanges(ctx, objectIDs, n)
	for id, changes := range found {
		found[id] = r.keepOwnChanges(ctx, changes)
	}
	return found, err
}

// keepOwnChanges drops what a DEPLOYER may not read of an object that it sees, such as a host's former app.
func (r *Area) keepOwnChanges(ctx context.Context, changes []*model.Change) []*model.Change {
	v, scope := r.View(), state.ScopeOf(ctx)
	if scope.Project() == "" {
		return changes
	}
	return slices.DeleteFunc(changes, func(c *model.Change) bool { return !scope.SeesChange(v, c) })
}

// WatchNodes streams the changes of the nodes that match the filter.
func (r *Area) WatchNodes(ctx context.Context, f *model.NodeFilter, q watch.Request) (<-chan *model.Event, error) {
	if f != nil && len(f.Severity) > 0 {
		return nil, severityNotWatchable()
	}
	return r.Hub.Serve(ctx, watch.Spec{
		Match: r.ScopedMatch(state.ScopeOf(ctx), func(c *model.Change) (bool, bool) { return matchNode(c, f) }),
		Snapshot: r.ScopedSnapshot(state.ScopeOf(ctx), func(v View) []state.Walk {
			return []state.Walk{v.WalkNodes(f.Matches)}
		}),
	}, q)
}

// WatchInstances streams the changes of the instances that match the filter.
func (r *Area) WatchInstances(
	ctx context.Context, f *model.InstanceFilter, q watch.Request,
) (<-chan *model.Event, error) {
	if f != nil && len(f.Severity) > 0 {
		return nil, severityNotWatchable()
	}
	if _, err := fleet.ResolveInstanceFilter(r.ViewFor(ctx), f); err != nil {
		return nil, err
	}
	scope := state.ScopeOf(ctx)
	anywhere := *cmp.Or(f, &model.InstanceFilter{})
	node := &watchedNode{area: r, scope: scope, id: anywhere.NodeID}
	anywhere.NodeID = nil
	filterOn := func(v View, uid model.NodeUID) model.InstanceFilter {
		resolved, _ := fleet.ResolveInstanceFilter(v, &anywhere) // cannot fail without a node
		filter := *resolved
		filter.NodeUID = cmp.Or(uid, filter.NodeUID)
		return filter
	}
	return r.Hub.Serve(ctx, watch.Spec{
		Match: r.ScopedMatch(scope, func(c *model.Change) (bool, bool) {
			filter := filterOn(r.ViewOf(scope), node.advanceTo(c))
			return matchInstance(c, &filter)
		}),
		Snapshot: r.ScopedSnapshot(scope, func(v View) []state.Walk {
			filter := filterOn(v, node.uidIn(v))
			return []state.Walk{v.WalkInstances(filter.Matches)}
		}),
	}, q)
}

// WatchHealth streams changes of health: the status of nodes, instances and services, and the conditions of the
// cluster. With a filter by instance, it includes the changes of the instance's node.
func (r *Area) WatchHealth(
	ctx context.Context, f *model.HealthFilter, q watch.Request,
) (<-chan *model.Event, error) {
	scope := state.ScopeOf(ctx)
	h, err := r.newHealthScope(scope, f)
	if err != nil {
		return nil, err
	}
	var deriver watch.Deriver
	if h.all {
		deriver = healthDeriver{h, func() explain.Explainer { return r.quickExplainer(ctx) }}
	}
	return r.Hub.Serve(ctx, watch.Spec{
		Deriver:    deriver,
		CheckStart: h.checkObjects,
		Match: r.ScopedMatch(scope, func(c *model.Change) (bool, bool) {
			h.node.advanceTo(c)
			return h.match(c)
		}),
		Snapshot: r.ScopedSnapshot(scope, func(v View) []state.Walk {
			h.node.refresh()
			if h.all {
				return r.withSeverities(r.quickExplainerOf(ctx, v), h.present(v))
			}
			return h.present(v)
		}),
		Stale: func() bool {
			now, err := r.newHealthScope(scope, f)
			return err != nil || now.instance != h.instance || now.service != h.service
		},
	}, q)
}
