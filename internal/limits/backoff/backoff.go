package backoff

import (
	"math/rand/v2"
	"time"
)

// Backoff is the state of a series of failures. The zero value has seen none. It is not safe for concurrent use.
type Backoff struct{ delay time.Duration }

// Next notes a failure and returns how long to wait. The delay doubles from first to limit, and never exceeds limit.
func (b *Backoff) Next(first, limit time.Duration) time.Duration {
	if b.delay > limit/2 { // doubling could overflow
		b.delay = limit
	} else {
		b.delay = min(max(2*b.delay, first), limit)
	}
	return Jitter(b.delay)
}

// Reached reports whether the delay has grown to d, not counting jitter.
func (b *Backoff) Reached(d time.Duration) bool { return b.delay >= d }

// Reset ends the series.
func (b *Backoff) Reset() { b.delay = 0 }

// Jitter shortens d by up to a fifth, at random. It never lengthens it, so a configured delay stays an upper bound.
func Jitter(d time.Duration) time.Duration { return d - rand.N(max(d/5, 1)) }
