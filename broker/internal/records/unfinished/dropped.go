package unfinished

import (
	"fmt"
	"maps"

	"gregor/broker/internal/replication/replica"
)

// A deleted group looks like one that has never run, so the deletion of its records would count them again. Its
// coordinator therefore remembers how far they are counted.

// noteDropped follows the deletion of a group's offset in a partition that ended at end.
func (t *Tracker) noteDropped(group string, p *replica.Partition, end int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.dropped[group] == nil {
		if len(t.dropped) >= maxCounters {
			clear(t.dropped)
		}
		t.dropped[group] = map[string]int64{}
	}
	t.dropped[group][droppedKey(p)] = end
}

func (t *Tracker) droppedBy(group string) map[string]int64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	return maps.Clone(t.dropped[group])
}

func droppedKey(p *replica.Partition) string { return fmt.Sprintf("%x-%d", p.Topic.ID, p.Index) }

// countedBelow returns where p ended when the group's offset was deleted, or 0. g may be nil.
func (g *groupOffsets) countedBelow(p *replica.Partition) int64 {
	if g == nil || len(g.Dropped) == 0 {
		return 0
	}
	return g.Dropped[droppedKey(p)]
}
