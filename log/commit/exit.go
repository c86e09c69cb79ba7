package commit

import (
	"sync"
	"time"
)

// Sources wait for the rest of their round patience times as long as its first sync took, and at most maxExitWait.
const (
	patience    = 2
	maxExitWait = 20 * time.Millisecond
)

// exit gathers the sources of a round whose syncs have ended, so that they begin the next round together. Busy sources
// would otherwise drift apart into rounds of one, each with a journal commit and a flush of its own.
type exit struct {
	began time.Time // of the round

	mu      sync.Mutex
	waiting []Source
	timer   *time.Timer // opens the exit if a sync is slow
	open    bool
}

// leave finishes s, which has had its EndSync, when the other sources of r have had theirs or take too long.
func (c *Committer) leave(r *round, s Source) {
	// In a round above maxParallel, the last syncs begin long after the first have ended.
	if len(r.items) == 1 || len(r.items) > maxParallel {
		c.finish(s)
		return
	}
	e := &r.exit
	e.mu.Lock()
	e.waiting = append(e.waiting, s)
	if e.timer == nil {
		wait := min(patience*time.Since(e.began), maxExitWait)
		e.timer = time.AfterFunc(wait, func() { c.finish(e.release()...) })
	}
	done := e.open || len(e.waiting) == len(r.items)
	e.mu.Unlock()
	if done {
		c.finish(e.release()...)
	}
}

// release opens the exit and returns the sources that were waiting.
func (e *exit) release() []Source {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.timer.Stop()
	sources := e.waiting
	e.waiting, e.open = nil, true
	return sources
}
