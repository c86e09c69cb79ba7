package loglimit

import (
	"sync"
	"time"
)

// Limiter allows one log line every 30 seconds. The zero value is ready to use.
type Limiter struct {
	mu   sync.Mutex
	last time.Time // guarded by mu
}

const interval = 30 * time.Second

// Allow reports whether a line may be written now, and if so starts the next interval.
func (l *Limiter) Allow() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := time.Now()
	if now.Sub(l.last) < interval {
		return false
	}
	l.last = now
	return true
}
