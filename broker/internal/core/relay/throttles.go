package relay

import (
	"maps"
	"sync"
	"time"
)

// client is whom a quota is measured for.
type client struct{ user, id string }

// throttles remembers until when clients are over a quota. A Kafka connection is muted for that time, but the calls
// of one user arrive on any number of connections.
type throttles struct {
	mu      sync.Mutex
	until   map[client]time.Time
	sweepAt int // the size at which expired entries are removed
}

func (t *throttles) extend(c client, delay time.Duration) {
	if delay <= 0 {
		return
	}
	now := time.Now()
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.until == nil {
		t.until = make(map[client]time.Time)
	}
	if len(t.until) >= t.sweepAt {
		maps.DeleteFunc(t.until, func(_ client, until time.Time) bool { return !until.After(now) })
		t.sweepAt = 2*len(t.until) + 1
	}
	if until := now.Add(delay); until.After(t.until[c]) {
		t.until[c] = until
	}
}

func (t *throttles) left(c client) time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	return max(0, time.Until(t.until[c]))
}
