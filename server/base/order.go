package base

import (
	"fmt"
	"iter"
	"slices"
	"strings"
	"time"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
)

// Sortable is an object whose lists take an order.
type Sortable interface {
	*model.Node | *model.Instance | *model.Service | *model.App
}

// sortValues has what an object can be sorted by.
type sortValues struct {
	id, name, status string
	createdAt        time.Time
}

func sortValuesOf[T Sortable](object T) (values sortValues) {
	switch o := any(object).(type) {
	case *model.Node:
		values = sortValues{string(o.ID), string(o.ID), string(o.Status), o.RegisteredAt}
	case *model.Instance:
		values = sortValues{NumberKey(string(o.ID)), o.Name, string(o.Status), o.CreatedAt}
	case *model.Service:
		values = sortValues{NumberKey(string(o.ID)), o.Name, string(o.Status), o.CreatedAt}
	case *model.App:
		values = sortValues{NumberKey(string(o.ID)), o.Name, string(o.Status), o.CreatedAt}
	}
	return values
}

// NumberKey sorts ids such as app-9 and app-10 by their number.
func NumberKey(id string) string { return fmt.Sprintf("%019d", state.SequenceNumber(id)) }

// key returns a unique text that sorts by a field, and then by id.
func (s sortValues) key(field model.OrderField) string {
	switch field {
	case model.OrderByName:
		return strings.ToLower(s.name) + "\x00" + s.id
	case model.OrderByStatus:
		return s.status + "\x00" + s.id
	}
	return s.createdAt.UTC().Format("20060102150405.000000000") + s.id
}

type keyed[T any] struct {
	key    string
	object T
}

// TakeOrderedEdges returns the edges of a page in the order page.OrderBy, which must be set. It reads all
// objects, but holds only one page. INVALID: the cursor is of another kind or another order.
func TakeOrderedEdges[E Edge[T], T Sortable](
	kind model.ChangeKind, all iter.Seq[T], page model.PageInput,
) ([]*E, *model.PageInfo, error) {
	limit, err := page.Limit()
	if err != nil {
		return nil, nil, err
	}
	order := *page.OrderBy
	if err := order.Validate(); err != nil {
		return nil, nil, err
	}
	sign := 1
	if order.Direction == model.Descending {
		sign = -1
	}
	prefix := fmt.Sprintf("%s %s %d ", kind, order.Field, sign)
	after, err := ParseLongCursor(page.After, prefix)
	if err != nil {
		return nil, nil, err
	}
	compare := func(o keyed[T], key string) int { return sign * strings.Compare(o.key, key) }
	var best []keyed[T] // one more than the limit, to tell whether another page follows
	for object := range all {
		o := keyed[T]{sortValuesOf(object).key(order.Field), object}
		if after != "" && compare(o, after) <= 0 {
			continue
		}
		at, _ := slices.BinarySearchFunc(best, o.key, compare)
		best = slices.Insert(best, at, o)
		best = best[:min(len(best), limit+1)]
	}
	taken, info := TakePage(slices.Values(best), limit, after, func(o keyed[T]) string { return prefix + o.key })
	edges := make([]*E, len(taken))
	for k, o := range taken {
		edges[k] = &E{Cursor: EdgeCursor(prefix + o.key), Node: o.object}
	}
	return edges, info, nil
}
