package loglimit

import (
	"sync"
	"time"
)

// Limiter limits lines of the log that many requests could cause. The zero value is ready.
type Limiter struct {
	mu   sync.Mutex
	last time.Time // guarded by mu
}

// interval is the least time between two lines of an alarm.
const interval = 30 * time.Second

// Allow reports if a line may be written now, and counts it.
func (a *Limiter) Allow() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	now := time.Now()
	if now.Sub(a.last) < interval {
		return false
	}
	a.last = now
	return true
}
