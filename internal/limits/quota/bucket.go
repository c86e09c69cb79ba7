package quota

import "time"

// bucket holds tokens that come at a rate, up to what the windows hold; each change of a partition takes one (KIP-599).
// It may go below zero: who took the last ones waits until they are back.
type bucket struct {
	tokens float64
	last   time.Time // zero: full
}

func (b *bucket) refill(now time.Time, rate, most float64) {
	if b.last.IsZero() {
		b.tokens = most
	} else {
		b.tokens = min(most, b.tokens+rate*now.Sub(b.last).Seconds())
	}
	b.last = now
}
