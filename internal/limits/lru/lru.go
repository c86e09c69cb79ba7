// Package lru is a cache that is limited by the size of its values, and not by their number.
package lru

import (
	"container/list"
	"sync"
)

// Cache drops the values that were used least recently. It is safe for concurrent use.
type Cache[K comparable, V any] struct {
	mu          sync.Mutex
	size, limit int64
	entries     map[K]*list.Element
	order       list.List // of *entry[K, V], the most recent first
}

type entry[K comparable, V any] struct {
	key   K
	value V
	size  int64
}

// New returns a cache for values whose sizes add up to at most limit.
func New[K comparable, V any](limit int64) *Cache[K, V] {
	return &Cache[K, V]{limit: limit, entries: map[K]*list.Element{}}
}

// Get returns the value of a key.
func (c *Cache[K, V]) Get(key K) (value V, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	e, ok := c.entries[key]
	if ok {
		c.order.MoveToFront(e)
		value = e.Value.(*entry[K, V]).value
	}
	return value, ok
}

// Put replaces the value of a key. A value that is larger than the limit is not kept.
func (c *Cache[K, V]) Put(key K, value V, size int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.remove(c.entries[key])
	if size > c.limit {
		return
	}
	c.entries[key] = c.order.PushFront(&entry[K, V]{key, value, size})
	for c.size += size; c.size > c.limit; {
		c.remove(c.order.Back())
	}
}

// Delete drops the value of a key.
func (c *Cache[K, V]) Delete(key K) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.remove(c.entries[key])
}

// Clear drops all values.
func (c *Cache[K, V]) Clear() {
	c.mu.Lock()
	defer c.mu.Unlock()
	clear(c.entries)
	c.order.Init()
	c.size = 0
}

func (c *Cache[K, V]) remove(e *list.Element) {
	if e != nil {
		removed := c.order.Remove(e).(*entry[K, V])
		delete(c.entries, removed.key)
		c.size -= removed.size
	}
}
