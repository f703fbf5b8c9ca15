package insight

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/registry/internal/core"
	"github.com/muster-cloud/muster/registry/internal/state"
)

const differenceEdge = "difference:"

// Difference returns a page of the objects that differ between two moments, in order of their ids in the change log.
// Without to, it compares with the present.
func (r *Area) Difference(
	ctx context.Context, from model.Moment, to *model.Moment, page model.PageInput,
) (*model.DifferenceConnection, error) {
	limit, err := page.Limit()
	if err != nil {
		return nil, err
	}
	after, err := core.ParseLongCursor(page.After, differenceEdge)
	if err != nil {
		return nil, err
	}
	a, err := r.pastAt(ctx, "from.", from)
	if err != nil {
		return nil, err
	}
	present := model.Moment{Cursor: &model.Cursor{Epoch: r.View().Meta().Epoch, Position: r.Hub.Head()}}
	b, err := r.pastAt(ctx, "to.", *cmp.Or(to, &present))
	if err != nil {
		return nil, err
	}
	ids := slices.AppendSeq(slices.Collect(maps.Keys(a.newest)), maps.Keys(b.newest))
	slices.Sort(ids)
	scope := state.ScopeOf(ctx)
	c := &model.DifferenceConnection{Edges: []*model.DifferenceEdge{}}
	c.PageInfo = &model.PageInfo{HasPreviousPage: after != ""}
	for _, id := range slices.Compact(ids) {
		switch d := differ(a.seen(scope, id), b.seen(scope, id)); {
		case d == nil:
			continue
		case id <= after:
		case len(c.Edges) < limit:
			c.Edges = append(c.Edges, &model.DifferenceEdge{Cursor: core.EdgeCursor(differenceEdge + id), Node: d})
		default:
			c.PageInfo.HasNextPage = true
		}
		c.TotalCount++
	}
	if n := len(c.Edges); n > 0 {
		c.PageInfo.StartCursor, c.PageInfo.EndCursor = &c.Edges[0].Cursor, &c.Edges[n-1].Cursor
	}
	return c, nil
}

// seen returns the newest change of an object, or nil when the object did not exist or is outside of the scope.
func (p *past) seen(scope state.Scope, id string) *model.Change {
	v := p.commits.Snapshot()
	if c := p.newest[id]; c != nil && (scope.All() || scope.InView(v).SeesChange(v, c)) {
		return c
	}
	return nil
}

// differ compares two versions of an object. It returns nil when they are equal.
func differ(before, after *model.Change) *model.Difference {
	d := &model.Difference{Kind: model.DifferenceChanged, Before: before, After: after}
	switch {
	case before == nil && after == nil, before != nil && after != nil && before.Revision == after.Revision:
		return nil
	case before == nil:
		d.Kind = model.DifferenceAdded
		return d
	case after == nil:
		d.Kind = model.DifferenceDeleted
		return d
	}
	old, now := flatten(before.Object), flatten(after.Object)
	names := slices.AppendSeq(slices.Collect(maps.Keys(old)), maps.Keys(now))
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		if old[name] != now[name] && name != "revision" && name != "desiredRevision" {
			d.Fields = append(d.Fields, model.FieldChange{Field: name, From: old[name], To: now[name]})
		}
	}
	if len(d.Fields) == 0 {
		return nil
	}
	return d
}

// flatten returns the fields of a JSON object by their paths. Strings are bare, null is empty, and the rest is JSON.
func flatten(object string) map[string]string {
	out := map[string]string{}
	var add func(path string, value json.RawMessage)
	add = func(path string, value json.RawMessage) {
		var text string
		var fields map[string]json.RawMessage
		switch {
		case json.Unmarshal(value, &text) == nil:
			out[path] = text
		case json.Unmarshal(value, &fields) == nil:
			for name, v := range fields {
				add(strings.TrimPrefix(path+"."+name, "."), v)
			}
		default:
			out[path] = string(value)
		}
	}
	add("", json.RawMessage(object))
	return out
}
