package logdir

import (
	"fmt"
	"maps"
	"sync"

	"gregor/log"
)

// Truncate is [log.Follower.Truncate] for the log of tp. Checkpoints above the new end are lowered first, because a
// crash would otherwise look like a loss of data.
func (s *Set) Truncate(tp TopicPartition, f *log.Follower, offset int64) error {
	return s.withCeiling(tp, func(prepare func(int64) error) error { return f.Truncate(offset, prepare) })
}

// StartOver is [log.Follower.StartOver] for the log of tp. Its checkpoints are lowered first.
func (s *Set) StartOver(tp TopicPartition, f *log.Follower, offset int64) error {
	return s.withCeiling(tp, func(prepare func(int64) error) error { return f.StartOver(offset, prepare) })
}

// FollowStart raises the log start offset of tp to the leader's, at most to the high watermark. It waits for the
// checkpoint, which concurrent calls share: retention may move thousands of starts. The caller deletes the segments
// below it.
func (s *Set) FollowStart(tp TopicPartition, f *log.Follower, leadersStart int64) error {
	moved, err := f.MoveStart(leadersStart)
	if !moved {
		return err
	}
	if _, d := s.find(tp); d != nil && d.begin() == nil { // otherwise closing writes the checkpoints
		defer d.end()
		d.retryCheckpoints(d.checkpointStartsOf([]TopicPartition{tp})) // a full disk must not stop what frees it
	}
	return nil
}

// withCeiling runs a truncation. The directory is looked up in prepare, when the log is locked and cannot be moved.
func (s *Set) withCeiling(tp TopicPartition, truncate func(prepare func(floor int64) error) error) error {
	lift := func() {}
	defer func() { lift() }()
	return truncate(func(floor int64) error {
		_, d := s.find(tp)
		if d == nil {
			return fmt.Errorf("%w: %s", ErrNotFound, tp)
		}
		if err := d.begin(); err != nil {
			return err
		}
		defer d.end()
		c := &ceiling{id: tp, offset: floor}
		d.ceilings.add(c)
		lift = func() {
			d.ceilings.remove(c)
			d.Touch()
		}
		return d.lowerCheckpoints(c)
	})
}

// lowerCheckpoints rewrites the checkpoints that exceed a ceiling. Usually none does, since they lag behind the log.
func (d *Dir) lowerCheckpoints(c *ceiling) error {
	d.checkpoints.Lock()
	defer d.checkpoints.Unlock()
	set := d.checkpoints.onDisk
	d.ceilings.apply(&set)
	if !d.isOnDisk(set) {
		if err := d.writeCheckpoints(set); err != nil {
			return advise(fmt.Errorf("lowering the checkpoints in %s before a truncation: %w", d.Path(), err))
		}
	}
	c.lowered = true
	return nil
}

// ceiling is the highest offset that may be checkpointed for a log while it is being truncated.
type ceiling struct {
	id     TopicPartition
	offset int64
	// lowered is set once no write of the checkpoints can have missed the ceiling. Guarded by Dir.checkpoints.
	lowered bool
}

// ceilings are those of the truncations in progress. The lock is a leaf.
type ceilings struct {
	mu  sync.Mutex
	all map[*ceiling]struct{}
}

func (cs *ceilings) add(c *ceiling) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	if cs.all == nil {
		cs.all = make(map[*ceiling]struct{})
	}
	cs.all[c] = struct{}{}
}

func (cs *ceilings) remove(c *ceiling) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	delete(cs.all, c)
}

// apply lowers the offsets in set. It replaces the maps that it changes, which may be shared.
func (cs *ceilings) apply(set *checkpointSet) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	for i := range set {
		cloned := false
		for c := range cs.all {
			if set[i][c.id] <= c.offset {
				continue
			}
			if !cloned {
				set[i], cloned = maps.Clone(set[i]), true
			}
			set[i][c.id] = c.offset
		}
	}
}
