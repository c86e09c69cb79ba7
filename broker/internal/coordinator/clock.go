package coordinator

import (
	"sync"
	"time"
)

// maxLateness is how late the loop may wake before the process counts as paused.
const maxLateness = time.Second

// timerClock is a monotonic clock that leaves out most of a pause of the process, such as a laptop's sleep. No client
// could send a heartbeat or end its transaction in that time. The clock stands still while the loop is overdue.
type timerClock struct {
	mu     sync.Mutex // a leaf
	origin time.Time
	limit  time.Duration // the clock does not pass it
}

func newTimerClock() *timerClock { return &timerClock{origin: time.Now(), limit: never} }

func (c *timerClock) now() time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	return min(time.Since(c.origin), c.limit)
}

// waitFor returns how long the loop may sleep before it must call again, or 0 if due has come. The loop approaches a
// timer in steps, so that a pause uses up only a part of the time that is left.
func (c *timerClock) waitFor(due time.Duration) time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	elapsed := time.Since(c.origin)
	now := min(elapsed, c.limit)
	c.origin = c.origin.Add(elapsed - now)
	if due == never {
		c.limit = never
		return never
	}
	wait := max(due, now) - now
	if wait > maxLateness {
		wait = max(wait/4, maxLateness)
	}
	c.limit = now + wait + maxLateness
	return wait
}
