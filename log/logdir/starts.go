package logdir

import (
	"maps"
	"slices"
	"sync"

	"gregor/internal/files/spare"
)

// CheckpointStartsOf is CheckpointStarts for some partitions, and does not visit the others. Concurrent calls share a
// write.
func (s *Set) CheckpointStartsOf(tps ...TopicPartition) error {
	return s.each(func(d *Dir) error {
		if err := d.begin(); err != nil {
			return err
		}
		defer d.end()
		err := spare.Use(d.Path(), func() error { return d.checkpointStartsOf(tps) })
		if err != nil {
			d.Touch() // the periodic checkpoint tries again, and reports a failure that stays
		}
		return err
	})
}

// checkpointStartsOf makes the log starts of those of tps that d has durable, with all others that are waiting.
func (d *Dir) checkpointStartsOf(tps []TopicPartition) error {
	tps = slices.DeleteFunc(slices.Clone(tps), func(tp TopicPartition) bool {
		_, here := d.Get(tp)
		return !here
	})
	if len(tps) == 0 {
		return nil
	}
	c := &d.checkpoints
	c.waiting.add(tps)
	c.Lock()
	defer c.Unlock()
	tps = append(tps, c.waiting.take()...) // another call may have taken tps, and then failed
	if c.unsure[logStarts] {
		return d.writeCheckpoints(d.collect(c.onDisk, logStarts))
	}
	moved := d.movedStarts(tps)
	if len(moved) == 0 {
		return nil
	}
	var fresh checkpointSet
	fresh[logStarts] = make(offsets, len(c.onDisk[logStarts]))
	maps.Copy(fresh[logStarts], c.onDisk[logStarts])
	for p, start := range moved {
		if fresh[logStarts][p.id] = start; start <= 0 {
			delete(fresh[logStarts], p.id)
		}
		d.noteContents(p)
	}
	d.ceilings.apply(&fresh)
	set := c.onDisk
	set[logStarts] = fresh[logStarts]
	return d.writeCheckpoints(set)
}

// movedStarts returns the log starts of tps that differ from the checkpoint. The caller holds checkpoints.
func (d *Dir) movedStarts(tps []TopicPartition) map[*Partition]int64 {
	stored, moved := d.checkpoints.onDisk[logStarts], map[*Partition]int64{}
	for _, tp := range tps {
		if p, ok := d.Get(tp); ok {
			if start, _ := p.checkpointEntry(logStarts, stored); max(start, 0) != stored[tp] {
				moved[p] = start
			}
		}
	}
	return moved
}

// waitingStarts are the partitions whose log starts wait for a checkpoint. The lock is a leaf.
type waitingStarts struct {
	mu  sync.Mutex
	all []TopicPartition
}

func (w *waitingStarts) add(tps []TopicPartition) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.all = append(w.all, tps...)
}

func (w *waitingStarts) take() []TopicPartition {
	w.mu.Lock()
	defer w.mu.Unlock()
	all := w.all
	w.all = nil
	return all
}
