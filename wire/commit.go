package wire

import (
	"slices"
	"sync"
	"time"
)

const (
	// maxDeferredBytes bounds the requests that wait for one deferred commit, so that the disk can work on the first
	// of a client's requests in flight while the connection handles the others.
	maxDeferredBytes = 256 << 10
	// maxCommitHereBytes bounds a commit on the connection's own goroutine. Beyond it, waking another costs little
	// beside the work.
	maxCommitHereBytes = 64 << 10
	// takeoverTick is the period of the check for slow commits. One is noticed after one to two periods.
	takeoverTick = 25 * time.Millisecond
)

// deferral is the commit that handlers have left to the connection, and the requests that were handled since.
type deferral struct {
	slot     Deferred
	requests int
	bytes    int
}

// noteHandled counts a request of size bytes, if a commit is outstanding after it.
func (d *deferral) noteHandled(size int) {
	if d.slot.Filled() {
		d.requests++
		d.bytes += size
	}
}

// takeCommit returns the deferred commit, which the caller must make.
func (c *conn) takeCommit() deferredLogs {
	c.woken.Store(true) // the responses that wait for it have not been polled yet
	c.deferral.requests, c.deferral.bytes = 0, 0
	return c.deferral.slot.take()
}

// startCommit leaves the deferred commit, if there is one, to other goroutines.
func (c *conn) startCommit() {
	if c.deferral.slot.Filled() {
		c.takeCommit().commit(false)
	}
}

// mayCommitHere reports whether the connection has nothing better to do than the deferred commit: no older response
// can become ready meanwhile, and no further request has begun to arrive.
func (c *conn) mayCommitHere() bool {
	d := &c.deferral
	return d.slot.Filled() && d.bytes <= maxCommitHereBytes && c.answers.len() <= d.requests && !c.takesMemory()
}

// takeover gives a connection a new goroutine when its own is stuck in a commit, so that timeouts, hangups and Shutdown
// do not depend on the disk. One timer serves all connections, because setting one for each commit would cost as much
// as the wake-up that committing here saves.
type takeover struct {
	mu      sync.Mutex
	commits []runningCommit // a few: each disk runs one at a time, and the others return at once
	last    uint64          // the id of the newest commit
	checked uint64          // last, at the previous tick
	timer   *time.Timer
	ticking bool
}

type runningCommit struct {
	id   uint64
	conn *conn
}

// commit makes the deferred commit of c. If it returns false, c belongs to another goroutine.
func (t *takeover) commit(c *conn) bool {
	logs := c.takeCommit()
	id := t.begin(c)
	logs.commit(true)
	return t.end(id)
}

func (t *takeover) begin(c *conn) (id uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.last++
	t.commits = append(t.commits, runningCommit{t.last, c})
	switch {
	case t.timer == nil:
		t.timer = time.AfterFunc(takeoverTick, t.tick)
	case !t.ticking:
		t.timer.Reset(takeoverTick)
	}
	t.ticking = true
	return t.last
}

func (t *takeover) end(id uint64) (kept bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	i := slices.IndexFunc(t.commits, func(r runningCommit) bool { return r.id == id })
	if i >= 0 {
		t.commits = slices.Delete(t.commits, i, i+1)
	}
	return i >= 0
}

// tick takes over from the commits that were already running at the previous tick.
func (t *takeover) tick() {
	t.mu.Lock()
	defer t.mu.Unlock()
	for len(t.commits) > 0 && t.commits[0].id <= t.checked {
		c := t.commits[0].conn
		t.commits = slices.Delete(t.commits, 0, 1)
		go c.srv.serveConn(c)
	}
	if t.ticking = t.last != t.checked; t.ticking {
		t.timer.Reset(takeoverTick)
	}
	t.checked = t.last
}
