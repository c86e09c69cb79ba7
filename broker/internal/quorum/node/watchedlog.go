package node

import (
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"gregor/broker/internal/core/diskwatch"
)

// watchedLog notices that writes to raft's log hang or fail.
type watchedLog struct {
	raft.LogStore
	limit    time.Duration // how long a write may take, and how long a failure is remembered
	disks    *diskwatch.FS // may be nil
	stopped  <-chan struct{}
	annotate func([]*raft.Log) []*raft.Log // returns the entries as they are to be stored
	last     atomic.Pointer[logWrite]
}

// logWrite is a write that is in progress or has failed.
type logWrite struct {
	at  time.Time
	err error
}

// StoreLogs waits out a full disk if there is a configuration among the entries. A leader adopts its new configuration
// even if it could not store it, and would keep it for good.
func (l *watchedLog) StoreLogs(entries []*raft.Log) error {
	entries = l.annotate(entries)
	for {
		err := l.store(entries)
		if err == nil || !slices.ContainsFunc(entries, func(e *raft.Log) bool { return e.Type == raft.LogConfiguration }) {
			return err
		}
		select {
		case <-l.stopped:
			return err
		case <-time.After(l.limit / 10):
		}
	}
}

func (l *watchedLog) store(entries []*raft.Log) error {
	l.last.Store(&logWrite{at: time.Now()})
	if err := l.disks.WriteQuorumLog(func() error { return l.LogStore.StoreLogs(entries) }); err != nil {
		l.last.Store(&logWrite{time.Now(), err})
		return err
	}
	l.last.Store(nil)
	return nil
}

// problem describes a write that hangs, or the last one if it has failed.
func (l *watchedLog) problem() error {
	switch w := l.last.Load(); {
	case w == nil:
	case w.err != nil:
		return fmt.Errorf("the last write of this node has failed: %v", w.err)
	case time.Since(w.at) > l.limit:
		return fmt.Errorf("%w for more than %v; check this node's disk", ErrLogHangs, l.limit)
	case time.Since(w.at) > l.limit/12 && l.disks.Report().Level == diskwatch.Stalled:
		// The leader's partitions wait for this write, and have waited for the same disk already.
		return fmt.Errorf("%w, and so do others; check this node's disk", ErrLogHangs)
	}
	return nil
}

// recentProblem is like problem, but forgets a failure after a while. If all disks were full, only a new leader can
// find out that they have space again.
func (l *watchedLog) recentProblem() error {
	if w := l.last.Load(); w != nil && w.err != nil && time.Since(w.at) > l.limit {
		return nil
	}
	return l.problem()
}
