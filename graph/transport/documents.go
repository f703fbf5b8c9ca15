package transport

import (
	"container/list"
	"context"
	"sync"

	"github.com/vektah/gqlparser/v2/ast"
)

// cache is an LRU cache with a maximum total weight. Put does not replace an existing value.
type cache[K comparable, V any] struct {
	limit int

	mu    sync.Mutex
	used  int
	order *list.List // of *entry, most recently used first
	byKey map[K]*list.Element
}

type entry[K comparable, V any] struct {
	key    K
	value  V
	weight int
}

func newCache[K comparable, V any](limit int) *cache[K, V] {
	return &cache[K, V]{limit: limit, order: list.New(), byKey: map[K]*list.Element{}}
}

func (c *cache[K, V]) get(key K) (value V, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	element, ok := c.byKey[key]
	if !ok {
		return value, false
	}
	c.order.MoveToFront(element)
	return element.Value.(*entry[K, V]).value, true
}

// put returns the existing value of the key, or else the given one.
func (c *cache[K, V]) put(key K, value V, weight int) V {
	c.mu.Lock()
	defer c.mu.Unlock()
	if element, ok := c.byKey[key]; ok {
		return element.Value.(*entry[K, V]).value
	}
	if weight > c.limit {
		return value
	}
	c.byKey[key] = c.order.PushFront(&entry[K, V]{key, value, weight})
	for c.used += weight; c.used > c.limit; {
		last := c.order.Remove(c.order.Back()).(*entry[K, V])
		delete(c.byKey, last.key)
		c.used -= last.weight
	}
	return value
}

// documents is the query cache of gqlgen. It maps query texts to documents that are parsed, validated and within the
// limits.
type documents struct {
	*cache[string, *ast.QueryDocument]
}

// Get returns the document of a query text.
func (d documents) Get(_ context.Context, text string) (*ast.QueryDocument, bool) { return d.get(text) }

// Add caches a document unless its text is long.
func (d documents) Add(_ context.Context, text string, doc *ast.QueryDocument) {
	if len(text) <= maxCachedText {
		d.put(text, doc, len(text))
	}
}
