package inspect

import (
	"context"
	"slices"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
	"github.com/muster-cloud/muster/server/base/state"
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
		id, err := base.ResolveLoggedID(r.ViewFor(ctx), *objectID)
		if err != nil {
			return nil, err
		}
		objectID = &id
	}
	changes, err := r.visibleChanges(ctx, after, limit+1, func(after int64, limit int) ([]*model.Change, error) {
		if objectID == nil {
			return r.History.ChangesAfter(ctx, after, limit)
		}
		return r.History.ChangesOfAfter(ctx, *objectID, after, limit)
	})
	if err != nil {
		return nil, err
	}
	return r.changePage(changes, limit, since != nil), nil
}

// scopedBatchSize is the number of changes read at once for a caller with a limited scope, who may see only a few of
// them.
const scopedBatchSize = 500

// visibleChanges returns up to `want` changes that the caller may see. read returns the changes that follow a revision
// in its direction, and is first called with `from`.
func (r *Area) visibleChanges(
	ctx context.Context, from int64, want int, read func(from int64, limit int) ([]*model.Change, error),
) ([]*model.Change, error) {
	v, scope := r.View(), state.ScopeOf(ctx)
	batchSize := want
	if !scope.All() {
		batchSize = max(want, scopedBatchSize)
	}
	var visible []*model.Change
	for {
		changes, err := read(from, batchSize)
		if err != nil {
			return nil, err
		}
		for _, change := range changes {
			from = change.Revision
			if scope.SeesChange(v, change) {
				visible = append(visible, change)
			}
		}
		if len(changes) < batchSize || len(visible) >= want {
			return visible[:min(len(visible), want)], nil
		}
	}
}

func (r *Area) changePage(changes []*model.Change, limit int, hasPrevious bool) *model.ChangeConnection {
	info := &model.PageInfo{HasNextPage: len(changes) > limit, HasPreviousPage: hasPrevious}
	changes = changes[:min(len(changes), limit)]
	page := &model.ChangeConnection{
		Edges:    make([]*model.ChangeEdge, 0, len(changes)),
		PageInfo: info,
		Oldest:   r.Hub.Oldest(),
	}
	for _, change := range changes {
		page.Edges = append(page.Edges, &model.ChangeEdge{Cursor: change.Cursor(), Node: change})
	}
	if count := len(changes); count > 0 {
		start, end := changes[0].Cursor().String(), changes[count-1].Cursor().String()
		info.StartCursor, info.EndCursor = &start, &end
	}
	return page
}

// LastChanges returns up to limit changes of each object, newest first. It reads the log once.
func (r *Area) LastChanges(ctx context.Context, objectIDs []string, limit int) (map[string][]*model.Change, error) {
	found, err := r.History.LastChanges(ctx, objectIDs, limit)
	for id, changes := range found {
		found[id] = r.keepOwnChanges(ctx, changes)
	}
	return found, err
}

// keepOwnChanges drops what a limited key may not read in the history of an object that it sees or has seen. For a
// DEPLOYER, an example is a domain's previous app. For a key that is limited to some nodes, these are the records of an
// instance or a service while it is on another node.
func (r *Area) keepOwnChanges(ctx context.Context, changes []*model.Change) []*model.Change {
	v, scope := r.View(), state.ScopeOf(ctx)
	hasNodeLimit := len(scope.Key.Nodes) > 0
	return slices.DeleteFunc(changes, func(change *model.Change) bool {
		isOnNode := change.Service != nil || state.NodeOf(change.Instance) != ""
		isLimited := scope.Project() != "" || (hasNodeLimit && isOnNode)
		return isLimited && !scope.SeesChange(v, change)
	})
}
