// Package lru provides a cache whose size is limited by the weight of its values, not by their number.
package lru

import (
	"container/list"
	"sync"
)

// Cache evicts the least recently used values when their total weight exceeds a limit. It is safe for concurrent use.
type Cache[K comparable, V any] struct {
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

// New returns an empty cache. The limit has the same unit as the weights, such as bytes.
func New[K comparable, V any](limit int) *Cache[K, V] {
	return &Cache[K, V]{limit: limit, order: list.New(), byKey: map[K]*list.Element{}}
}

// Get returns the value of a key, and marks it as recently used.
func (c *Cache[K, V]) Get(key K) (value V, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	element, ok := c.byKey[key]
	if !ok {
		return value, false
	}
	c.order.MoveToFront(element)
	return element.Value.(*entry[K, V]).value, true
}

// Put stores a value and returns it. If the key already has a value, Put keeps and returns that one. A value that
// weighs more than the limit is not stored.
func (c *Cache[K, V]) Put(key K, value V, weight int) V {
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
