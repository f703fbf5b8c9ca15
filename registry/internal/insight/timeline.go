package insight

import (
	"context"
	"fmt"
	"math"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/core"
	"github.com/muster-cloud/muster/registry/internal/state"
)

const timelineEdge = "timeline:"

// place is a position in the timeline: the next entries are below this revision and this id of the audit.
type place struct{ revision, audit int64 }

func parsePlace(after *string) (place, error) {
	p := place{math.MaxInt64, math.MaxInt64}
	_, err := core.ParseCursor(after, func(key string) bool {
		_, err := fmt.Sscanf(key, timelineEdge+"%d:%d", &p.revision, &p.audit)
		return err == nil
	})
	return p, err
}

// Timeline returns a page of changes and audit entries together, newest first. Only an ADMIN gets audit entries.
func (r *Area) Timeline(
	ctx context.Context, filter *model.TimelineFilter, page model.PageInput,
) (*model.TimelineConnection, error) {
	var f model.TimelineFilter
	if filter != nil {
		f = *filter
	}
	limit, err := page.Limit()
	if err != nil {
		return nil, err
	}
	at, err := parsePlace(page.After)
	if err != nil {
		return nil, err
	}
	changes, audit, err := r.timelineParts(ctx, f, at, limit+1)
	if err != nil {
		return nil, err
	}
	c := &model.TimelineConnection{Edges: []*model.TimelineEdge{}}
	c.PageInfo = &model.PageInfo{HasPreviousPage: page.After != nil, HasNextPage: len(changes)+len(audit) > limit}
	for len(c.Edges) < limit && len(changes)+len(audit) > 0 {
		var e model.TimelineEntry
		if len(audit) == 0 || len(changes) > 0 && !changes[0].At.Before(audit[0].At) {
			e.At, e.Change, at.revision, changes = changes[0].At, changes[0], changes[0].Revision, changes[1:]
		} else {
			e.At, e.Audit, at.audit, audit = audit[0].At, audit[0], audit[0].ID, audit[1:]
		}
		key := fmt.Sprintf("%s%d:%d", timelineEdge, at.revision, at.audit)
		c.Edges = append(c.Edges, &model.TimelineEdge{Cursor: core.EdgeCursor(key), Node: &e})
	}
	if n := len(c.Edges); n > 0 {
		c.PageInfo.StartCursor, c.PageInfo.EndCursor = &c.Edges[0].Cursor, &c.Edges[n-1].Cursor
	}
	return c, nil
}

// timelineParts reads up to want changes and as many audit entries.
func (r *Area) timelineParts(
	ctx context.Context, f model.TimelineFilter, at place, want int,
) (changes []*model.Change, audit []*model.AuditEntry, err error) {
	archive, err := r.archive()
	if err == nil && f.Text != nil {
		err = model.CheckText("filter.text", *f.Text, model.MaxReasonBytes)
	}
	var targets []string
	if err == nil && f.ObjectID != nil {
		targets, err = r.resolveObject(ctx, &f)
	}
	if err != nil {
		return nil, nil, err
	}
	if f.Changes == nil || *f.Changes {
		if changes, err = r.seenBefore(ctx, archive, f, at.revision, want); err != nil {
			return nil, nil, err
		}
	}
	if (f.Audit == nil || *f.Audit) && len(f.Kinds) == 0 && model.PrincipalOf(ctx).Check(model.ForAdmin) == nil {
		r.FlushRefusals(ctx)
		audit, err = archive.AuditMatching(ctx, f, targets, at.audit, want)
	}
	return changes, audit, err
}

// resolveObject replaces the name in a filter by the id in the change log. It returns the names in the audit.
func (r *Area) resolveObject(ctx context.Context, f *model.TimelineFilter) (targets []string, err error) {
	given, v := *f.ObjectID, r.ViewFor(ctx)
	if err := model.CheckID("filter.objectId", given); err != nil {
		return nil, err
	}
	id, err := core.ResolveLoggedID(v, given)
	f.ObjectID, targets = &id, []string{given, id}
	if a := v.App(model.AppID(id)); a != nil {
		targets = append(targets, core.AppPath(a))
	}
	return targets, err
}

// seenBefore reads the log backwards until it has the wanted number of changes that the caller may see.
func (r *Area) seenBefore(
	ctx context.Context, archive Archive, f model.TimelineFilter, before int64, want int,
) (seen []*model.Change, err error) {
	v, scope, block := r.View(), state.ScopeOf(ctx), want
	if !scope.All() {
		block = max(want, seenBlock)
	}
	for {
		changes, err := archive.ChangesBefore(ctx, f, before, block)
		if err != nil {
			return nil, err
		}
		for _, c := range changes {
			if before = c.Revision; scope.SeesChange(v, c) {
				seen = append(seen, c)
			}
		}
		if len(changes) < block || len(seen) >= want {
			return seen[:min(len(seen), want)], nil
		}
	}
}
