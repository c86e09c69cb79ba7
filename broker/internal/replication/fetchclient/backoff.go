package fetchclient

import "time"

const (
	// firstBackoff is short because errors are normal for a few milliseconds after every change of leader.
	firstBackoff = 10 * time.Millisecond
	// quietPeriod is how long such errors may last before they are logged.
	quietPeriod = 5 * time.Second
)

// Backoff spaces the attempts after consecutive failures. The zero value has seen no failure.
type Backoff struct {
	delay time.Duration
	since time.Time // of the first failure
}

// Next notes a failure and returns the time to wait. It grows by half, not twofold, so that a recovery is not noticed
// much later than it happens. It has no jitter, so that partitions that failed together are retried in one request.
func (b *Backoff) Next(now time.Time, longest time.Duration) time.Duration {
	if b.since.IsZero() {
		b.since = now
	}
	b.delay = min(max(b.delay*3/2, firstBackoff), max(longest, time.Millisecond))
	return b.delay
}

// Persistent reports whether the failures have lasted longer than a change of leader explains.
func (b *Backoff) Persistent(now time.Time) bool { return now.Sub(b.since) >= quietPeriod }

// Shorten makes the next wait as short as the first.
func (b *Backoff) Shorten() { b.delay = 0 }
