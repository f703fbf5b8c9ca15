package base

import (
	"encoding/base64"
	"iter"
	"slices"
	"strconv"
	"strings"

	"github.com/muster-cloud/muster/model"
	"github.com/muster-cloud/muster/server/base/state"
)

// EdgeCursor returns the cursor of a list element with this sort key.
func EdgeCursor(key string) string { return base64.RawURLEncoding.EncodeToString([]byte(key)) }

// ParseCursor returns the sort key in a cursor, or "" without one. INVALID: ofList does not accept the key.
func ParseCursor(s *string, ofList func(key string) bool) (string, error) {
	if s == nil {
		return "", nil
	}
	b, err := base64.RawURLEncoding.Strict().DecodeString(*s)
	if err != nil || len(b) == 0 || len(b) > 2*model.MaxNameBytes || !ofList(string(b)) {
		return "", notACursor()
	}
	return string(b), nil
}

// The prefixes of keys in lists that are sorted by name. The keys of all other lists differ by their form.
const (
	NodeEdge  = "node:"
	ImageEdge = "image:"
)

// ParseNamedCursor returns the name in a cursor with this prefix.
func ParseNamedCursor(s *string, prefix string) (string, error) {
	key, err := ParseCursor(s, func(key string) bool {
		name, hasPrefix := strings.CutPrefix(key, prefix)
		return hasPrefix && model.CheckName("after", name) == nil
	})
	return strings.TrimPrefix(key, prefix), err
}

// ParseLongCursor returns what follows the prefix in a cursor whose key is any id of the change log.
func ParseLongCursor(s *string, prefix string) (string, error) {
	if s == nil {
		return "", nil
	}
	b, err := base64.RawURLEncoding.Strict().DecodeString(*s)
	id, prefixed := strings.CutPrefix(string(b), prefix)
	if err != nil || !prefixed {
		return "", notACursor()
	}
	return id, nil
}

func notACursor() error {
	return model.InvalidField("after", "it is not a cursor of this list; pass the cursor of an edge unchanged")
}

// IsVolumeKey reports whether a cursor has the sort key of a volume.
func IsVolumeKey(key string) bool {
	name, node, _ := strings.Cut(key, "/")
	return model.CheckName("after", name) == nil && model.CheckName("after", node) == nil
}

func isAuditKey(key string) bool {
	n, err := strconv.ParseInt(key, 10, 64)
	return err == nil && n > 0
}

// TakePage returns the first page of `all`, with at most limit elements. `after` is the key that the previous page
// ended with, or "".
func TakePage[T any](all iter.Seq[T], limit int, after string, key func(T) string) ([]T, *model.PageInfo) {
	info := &model.PageInfo{HasPreviousPage: after != ""}
	var page []T
	for object := range all {
		if len(page) == limit {
			info.HasNextPage = true
			break
		}
		page = append(page, object)
	}
	if len(page) > 0 {
		start, end := EdgeCursor(key(page[0])), EdgeCursor(key(page[len(page)-1]))
		info.StartCursor, info.EndCursor = &start, &end
	}
	return page, info
}

// Edge is any of the types in model that pair an element of a list with its cursor, such as model.NodeEdge.
type Edge[T any] interface {
	~struct {
		Cursor string
		Node   T
	}
}

// TakeEdges is TakePage for a connection: it returns the elements with their cursors.
func TakeEdges[E Edge[T], T any](
	all iter.Seq[T], limit int, after string, key func(T) string,
) ([]*E, *model.PageInfo) {
	page, info := TakePage(all, limit, after, key)
	edges := make([]*E, len(page))
	for k, object := range page {
		edges[k] = &E{Cursor: EdgeCursor(key(object)), Node: object}
	}
	return edges, info
}

// Count returns the length of a sequence.
func Count[T any](all iter.Seq[T]) int {
	n := 0
	for range all {
		n++
	}
	return n
}

// SeverityNotWatchable is the error for a subscription with the filter of a list that would miss outages.
func SeverityNotWatchable() error {
	return model.InvalidField("severity",
		"this watch cannot filter by it, and would miss outages: use muster watch, or healthChanges in the API")
}

// TakeKindPage returns a page of objects of a kind, which are sorted by their keys.
func TakeKindPage[T any](
	kind state.Kind[T], all []*T, key func(*T) string, page model.PageInput,
) ([]*T, *model.PageInfo, error) {
	limit, err := page.Limit()
	if err != nil {
		return nil, nil, err
	}
	after, err := ParseLongCursor(page.After, kind.ID(""))
	if err != nil {
		return nil, nil, err
	}
	rest := state.Where(slices.Values(all), func(o *T) bool { return key(o) > after })
	taken, info := TakePage(rest, limit, after, func(o *T) string { return kind.ID(key(o)) })
	return taken, info, nil
}
