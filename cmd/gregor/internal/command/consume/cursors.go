package consume

import (
	"fmt"
	"iter"
	"maps"
	"sync"
)

// unknownOffset is the cursor of an assigned partition whose committed offset has not been fetched yet.
const unknownOffset = -1

// partitionID names a partition of a topic.
type partitionID struct {
	topic string
	index int32
}

func (p partitionID) String() string { return fmt.Sprintf("%s-%d", p.topic, p.index) }

// asMap returns p in the form that kgo takes.
func (p partitionID) asMap() map[string][]int32 { return map[string][]int32{p.topic: {p.index}} }

func eachPartition(partitions map[string][]int32) iter.Seq[partitionID] {
	return func(yield func(partitionID) bool) {
		for topic, indexes := range partitions {
			for _, index := range indexes {
				if !yield(partitionID{topic, index}) {
					return
				}
			}
		}
	}
}

// cursors holds the next offset of each partition that is being read. A group's callbacks change it concurrently.
type cursors struct {
	mu       sync.Mutex
	next     map[partitionID]int64
	assigned bool // false until the first assignment, and during a rebalance
}

func (c *cursors) assign(partitions map[string][]int32) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.assigned = true
	for partition := range eachPartition(partitions) {
		c.next[partition] = unknownOffset
	}
}

func (c *cursors) revoke(partitions map[string][]int32) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.assigned = false
	for partition := range eachPartition(partitions) {
		delete(c.next, partition)
	}
}

// forget removes the cursors of the matching partitions.
func (c *cursors) forget(matches func(partitionID) bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	maps.DeleteFunc(c.next, func(partition partitionID, _ int64) bool { return matches(partition) })
}

// move sets the cursor of a partition, if it is still assigned.
func (c *cursors) move(partition partitionID, offset int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if _, ok := c.next[partition]; ok {
		c.next[partition] = offset
	}
}

// skipTo is like move, but never goes back: a group may have committed an offset beyond --to. It returns the
// distance that the cursor moved.
func (c *cursors) skipTo(partition partitionID, offset int64) int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	if next, ok := c.next[partition]; ok && next != unknownOffset && next < offset {
		c.next[partition] = offset
		return offset - next
	}
	return 0
}

func (c *cursors) snapshot() map[partitionID]int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return maps.Clone(c.next)
}

// reached reports whether every assigned partition has been read up to its end.
func (c *cursors) reached(ends map[partitionID]int64) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	for partition, next := range c.next {
		if next < ends[partition] {
			return false
		}
	}
	return c.assigned
}
