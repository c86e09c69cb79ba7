package simulation

import (
	"cmp"
	"errors"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

// maxWait is how long a producer or an administrator may have to wait during a single fault.
const maxWait = 10 * time.Second

// promisedWait is the limit during any number of faults, as long as the sound nodes meet the promise of availability.
const promisedWait = 30 * time.Second

// ErrUnavailable is the violation of a client that had to wait for longer than that.
var ErrUnavailable = errors.New("unavailable")

// availability measures how long producers wait.
type availability struct {
	mu      sync.Mutex
	timeout time.Duration
	limit   time.Duration // zero while too few nodes may be sound
	from    time.Time     // when the limit was last changed
	longest time.Duration
}

// begin starts a measurement with a limit for the waits, and a timeout for the writers' requests.
func (a *availability) begin(limit, timeout time.Duration) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.limit, a.timeout, a.longest = limit, timeout, 0
}

// suspend lifts the limit until resume, for faults that may leave too few sound nodes.
func (a *availability) suspend() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.limit = 0
}

// resume gives every producer promisedWait from now on, if the limit was lifted.
func (a *availability) resume() {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.limit == 0 {
		a.limit, a.from = promisedWait, time.Now()
	}
}

// patience returns how long a client may have to wait.
func (a *availability) patience() time.Duration {
	a.mu.Lock()
	defer a.mu.Unlock()
	return cmp.Or(a.limit, promisedWait)
}

// end returns the longest wait since begin.
func (a *availability) end() time.Duration {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.limit != maxWait {
		a.limit, a.from = maxWait, time.Now()
	}
	return a.longest
}

// requestTimeout returns how long a producer waits for a response.
func (a *availability) requestTimeout() time.Duration {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.timeout
}

// waited notes a wait that has lasted until now, and reports whether it is too long.
func (a *availability) waited(since time.Time) (tooLong bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.limit == 0 {
		return false
	}
	wait := min(time.Since(since), time.Since(a.from))
	a.longest = max(a.longest, wait)
	return wait > a.limit
}

// kindOfWait returns the violation of a producer that has waited for too long. A leader that keeps rejecting the next
// sequence number has lost the batch before it.
func kindOfWait(cause error) error {
	if errors.Is(cause, kerr.OutOfOrderSequenceNumber) {
		return ErrRecords
	}
	return ErrUnavailable
}
