package maintenance

import (
	"context"
	"sync"
	"time"

	"gregor/broker/internal/core/ctxtime"
)

// throttler limits the cleaner's I/O to log.cleaner.io.max.bytes.per.second.
type throttler struct {
	mu   sync.Mutex
	rate float64 // bytes a second
	next time.Time
}

// unlimited is a rate that no disk reaches.
const unlimited = 1e12

func (t *throttler) set(bytesPerSecond float64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.rate, t.next = bytesPerSecond, time.Time{}
}

// wait blocks until the rate allows that many more bytes. It returns an error if ctx has ended.
func (t *throttler) wait(ctx context.Context, bytes int) error {
	d := t.delay(bytes, time.Now())
	if d <= 0 {
		return ctx.Err()
	}
	return ctxtime.Sleep(ctx, d)
}

// minDelay saves timers: a shorter delay is carried over to the next call.
const minDelay = 5 * time.Millisecond

// delay charges bytes and returns how long to wait for them.
func (t *throttler) delay(bytes int, now time.Time) time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.rate >= unlimited {
		return 0
	}
	if t.next.Before(now) {
		t.next = now
	}
	seconds := min(float64(bytes)/max(t.rate, 1), 3600)
	t.next = t.next.Add(time.Duration(seconds * float64(time.Second)))
	if d := t.next.Sub(now); d > minDelay {
		return d
	}
	return 0
}
