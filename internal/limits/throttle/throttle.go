package throttle

import (
	"sync"
	"time"
)

// Throttle compares a byte rate with a limit that can change. It is safe for concurrent use.
type Throttle struct {
	limit   func() int64
	windows int
	window  time.Duration

	mu    sync.Mutex
	meter Meter
}

// New returns a throttle that measures over the given number of windows. limit returns the bytes allowed per second.
func New(limit func() int64, windows int, window time.Duration) *Throttle {
	return &Throttle{limit: limit, windows: max(windows, 1), window: max(window, time.Millisecond)}
}

// Record counts bytes that were transferred.
func (t *Throttle) Record(bytes int, now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.meter.Record(now, float64(bytes), t.windows, t.window)
}

// Exceeded reports whether the measured rate is above the limit.
func (t *Throttle) Exceeded(now time.Time) bool {
	limit := float64(t.limit())
	t.mu.Lock()
	defer t.mu.Unlock()
	rate, _ := t.meter.Rate(now, t.windows, t.window)
	return rate > limit
}
