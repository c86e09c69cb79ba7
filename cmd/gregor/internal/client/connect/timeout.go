package connect

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// throttleLog adds up the time for which brokers have told the command to wait, because of a quota.
type throttleLog struct {
	mu    sync.Mutex
	total time.Duration // includes the part that has yet to pass
	until time.Time
}

// OnBrokerThrottle implements kgo.HookBrokerThrottle.
func (l *throttleLog) OnBrokerThrottle(_ kgo.BrokerMetadata, pause time.Duration, followsResponse bool) {
	if !followsResponse { // a broker before Kafka 2.0 has delayed the response instead
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	// The pauses of several connections overlap.
	if added := pause - max(time.Until(l.until), 0); added > 0 {
		l.total += added
		l.until = time.Now().Add(pause)
	}
}

// times returns the throttled time that has passed, and that which is still to come.
func (l *throttleLog) times() (passed, remaining time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	remaining = max(time.Until(l.until), 0)
	return l.total - remaining, remaining
}

// IsThrottled reports whether a client waits now because a broker has told it to.
func (o *Options) IsThrottled() bool {
	_, remaining := o.throttles.times()
	return remaining > 0
}

// WithTimeout returns a context that ends after --timeout. Time for which a broker throttles the command does not
// count.
func (o *Options) WithTimeout(parent context.Context) (context.Context, context.CancelFunc) {
	return o.throttles.withTimeout(parent, o.Timeout)
}

// WithThirdOfTimeout is WithTimeout for a request that must leave time for others.
func (o *Options) WithThirdOfTimeout(parent context.Context) (context.Context, context.CancelFunc) {
	return o.throttles.withTimeout(parent, o.Timeout/3)
}

func (l *throttleLog) withTimeout(parent context.Context, timeout time.Duration) (context.Context, context.CancelFunc) {
	running, end := context.WithCancelCause(parent)
	before, _ := l.times()
	c := &timeoutContext{context.WithoutCancel(parent), running, l, time.Now().Add(timeout - before)}
	go func() {
		for time.Now().Before(c.ownDeadline()) {
			select {
			case <-time.After(time.Until(c.ownDeadline())):
			case <-running.Done():
				return
			}
		}
		end(context.DeadlineExceeded)
	}()
	return c, func() { end(nil) }
}

// timeoutContext is a context whose deadline can move.
type timeoutContext struct {
	// Context supplies only the values. If derived contexts could find running, they would report a cancellation.
	context.Context
	running   context.Context
	throttles *throttleLog
	base      time.Time // the deadline, less all throttled time
}

func (c *timeoutContext) ownDeadline() time.Time {
	passed, remaining := c.throttles.times()
	return c.base.Add(passed + remaining)
}

func (c *timeoutContext) Deadline() (time.Time, bool) {
	own := c.ownDeadline()
	if inherited, ok := c.running.Deadline(); ok && inherited.Before(own) {
		return inherited, true
	}
	return own, true
}

func (c *timeoutContext) Done() <-chan struct{} { return c.running.Done() }

func (c *timeoutContext) Err() error {
	if errors.Is(context.Cause(c.running), context.DeadlineExceeded) {
		return context.DeadlineExceeded
	}
	return c.running.Err()
}
