package inspect

import (
	"context"
	"fmt"
	"math"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base"
)

const timelineEdge = "timeline:"

// place is a position in the timeline: the next entries are below this revision and this id of the audit.
type place struct{ revision, audit int64 }

func parsePlace(after *string) (place, error) {
	position := place{math.MaxInt64, math.MaxInt64}
	_, err := base.ParseCursor(after, func(key string) bool {
		_, err := fmt.Sscanf(key, timelineEdge+"%d:%d", &position.revision, &position.audit)
		return err == nil
	})
	return position, err
}

// Timeline returns a page of changes and audit entries together, newest first. Only an ADMIN gets audit entries.
func (r *Area) Timeline(
	ctx context.Context, filter *model.TimelineFilter, page model.PageInput,
) (*model.TimelineConnection, error) {
	limit, err := page.Limit()
	if err != nil {
		return nil, err
	}
	at, err := parsePlace(page.After)
	if err != nil {
		return nil, err
	}
	changes, audit, err := r.timelineParts(ctx, base.ValueOrZero(filter), at, limit+1)
	if err != nil {
		return nil, err
	}
	connection := &model.TimelineConnection{Edges: []*model.TimelineEdge{}}
	connection.PageInfo = &model.PageInfo{
		HasPreviousPage: page.After != nil,
		HasNextPage:     len(changes)+len(audit) > limit,
	}
	for len(connection.Edges) < limit && len(changes)+len(audit) > 0 {
		var entry model.TimelineEntry
		if len(audit) == 0 || len(changes) > 0 && !changes[0].At.Before(audit[0].At) {
			entry.At, entry.Change = changes[0].At, changes[0]
			at.revision = changes[0].Revision
			changes = changes[1:]
		} else {
			entry.At, entry.Audit = audit[0].At, audit[0]
			at.audit = audit[0].ID
			audit = audit[1:]
		}
		key := fmt.Sprintf("%s%d:%d", timelineEdge, at.revision, at.audit)
		connection.Edges = append(connection.Edges, &model.TimelineEdge{Cursor: base.EdgeCursor(key), Node: &entry})
	}
	if n := len(connection.Edges); n > 0 {
		connection.PageInfo.StartCursor = &connection.Edges[0].Cursor
		connection.PageInfo.EndCursor = &connection.Edges[n-1].Cursor
	}
	return connection, nil
}

// timelineParts reads up to want changes and as many audit entries.
func (r *Area) timelineParts(
	ctx context.Context, filter model.TimelineFilter, at place, want int,
) (changes []*model.Change, audit []*model.AuditEntry, err error) {
	if filter.Text != nil {
		err = model.CheckText("filter.text", *filter.Text, model.MaxReasonBytes)
	}
	var targets []string
	if err == nil && filter.ObjectID != nil {
		targets, err = r.resolveObject(ctx, &filter)
	}
	if err != nil {
		return nil, nil, err
	}
	if filter.Changes == nil || *filter.Changes {
		read := func(before int64, limit int) ([]*model.Change, error) {
			return r.History.ChangesBefore(ctx, filter, before, limit)
		}
		if changes, err = r.visibleChanges(ctx, at.revision, want, read); err != nil {
			return nil, nil, err
		}
	}
	wantsAudit := filter.Audit == nil || *filter.Audit
	if wantsAudit && len(filter.Kinds) == 0 && model.PrincipalOf(ctx).Check(model.ForAdmin) == nil {
		r.FlushRefusals(ctx)
		audit, err = r.History.AuditMatching(ctx, filter, targets, at.audit, want)
	}
	return changes, audit, err
}

// resolveObject replaces the name in a filter by the id in the change log. It returns the names in the audit.
func (r *Area) resolveObject(ctx context.Context, filter *model.TimelineFilter) (targets []string, err error) {
	given, v := *filter.ObjectID, r.ViewFor(ctx)
	if err := model.CheckID("filter.objectId", given); err != nil {
		return nil, err
	}
	id, err := base.ResolveLoggedID(v, given)
	filter.ObjectID, targets = &id, []string{given, id}
	if owner := v.Owner(model.OwnerID(id)); owner != nil {
		targets = append(targets, owner.Path)
	}
	return targets, err
}
