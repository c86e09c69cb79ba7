package consume

import (
	"maps"
	"sync"
)

// unknownOffset is the cursor of an assigned partition whose committed offset has not been fetched yet.
const unknownOffset = -1

// cursors holds the next offset of each partition that is being read. A group's callbacks change it concurrently.
type cursors struct {
	mu       sync.Mutex
	next     map[int32]int64
	assigned bool // false until the first assignment, and during a rebalance
}

func (c *cursors) assign(partitions []int32) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.assigned = true
	for _, partition := range partitions {
		c.next[partition] = unknownOffset
	}
}

func (c *cursors) revoke(partitions []int32) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.assigned = false
	for _, partition := range partitions {
		delete(c.next, partition)
	}
}

// move sets the cursor of a partition, if it is still assigned.
func (c *cursors) move(partition int32, offset int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if _, ok := c.next[partition]; ok {
		c.next[partition] = offset
	}
}

// skipTo is like move, but never goes back: a group may have committed an offset beyond --to. It returns the
// distance that the cursor moved.
func (c *cursors) skipTo(partition int32, offset int64) int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	if next, ok := c.next[partition]; ok && next != unknownOffset && next < offset {
		c.next[partition] = offset
		return offset - next
	}
	return 0
}

func (c *cursors) snapshot() map[int32]int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return maps.Clone(c.next)
}

// reached reports whether every assigned partition has been read up to its end.
func (c *cursors) reached(ends map[int32]int64) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	for partition, next := range c.next {
		if next < ends[partition] {
			return false
		}
	}
	return c.assigned
}
