package simulation

import (
	"errors"
	"sync"
	"time"
)

// maxWait is how long a producer or an administrator may have to wait during a single fault.
const maxWait = 10 * time.Second

// ErrUnavailable is the violation of a client that had to wait for more than ten seconds during a single fault.
var ErrUnavailable = errors.New("unavailable")

// availability measures how long producers wait.
type availability struct {
	mu      sync.Mutex
	timeout time.Duration
	excused bool      // several faults at once may stop writes
	from    time.Time // when the last excuse ended
	longest time.Duration
}

// begin starts the measurement for a fault.
func (a *availability) begin(f fault) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.timeout, a.excused, a.longest = defaultTimeout, f.multiple, 0
	if f.silent || f.multiple {
		a.timeout = 2 * shortTimeout
	}
}

// end returns the longest wait since begin.
func (a *availability) end() time.Duration {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.excused {
		a.excused, a.from = false, time.Now()
	}
	return a.longest
}

// requestTimeout returns how long a producer waits for a response. That is longer than maxWait, so a broker that cannot
// work has to say so. Only from a machine that has gone silent must a client turn away by itself.
func (a *availability) requestTimeout() time.Duration {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.timeout
}

// waited notes a wait that has lasted until now, and reports whether it is too long.
func (a *availability) waited(since time.Time) (tooLong bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	wait := min(time.Since(since), time.Since(a.from))
	a.longest = max(a.longest, wait)
	return wait > maxWait && !a.excused
}

// watchProducers fails the run as soon as a producer has waited for too long.
func (r *run) watchProducers() {
	for r.sleep(time.Second / 2) {
		for _, p := range r.partitions() {
			if since, cause := p.waiting(); cause != nil && r.availability.waited(since) {
				r.failf("%w: %s has taken no write for %v: %v", ErrUnavailable, p, maxWait, cause)
			}
		}
	}
}
