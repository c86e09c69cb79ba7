package node

import (
	"fmt"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

// watchedLog notices that writes to raft's log hang or fail.
type watchedLog struct {
	raft.LogStore
	limit time.Duration // how long a write may take, and how long a failure is remembered
	last  atomic.Pointer[logWrite]
}

// logWrite is a write that is in progress or has failed.
type logWrite struct {
	at  time.Time
	err error
}

func (l *watchedLog) StoreLogs(entries []*raft.Log) error {
	l.last.Store(&logWrite{at: time.Now()})
	if err := l.LogStore.StoreLogs(entries); err != nil {
		l.last.Store(&logWrite{time.Now(), err})
		return err
	}
	l.last.Store(nil)
	return nil
}

// problem returns why this node is unfit to lead, or nil. A failure is forgotten after a while, because only a leader
// can find out that a disk has space again.
func (l *watchedLog) problem() error {
	switch w := l.last.Load(); {
	case w == nil:
	case w.err != nil && time.Since(w.at) < l.limit:
		return fmt.Errorf("this node cannot write the quorum's log: %v", w.err)
	case w.err == nil && time.Since(w.at) > l.limit:
		return fmt.Errorf("a write to the quorum's log has taken more than %v; check this node's disk", l.limit)
	}
	return nil
}
