// Package pacing limits background I/O to a rate in bytes per second, which may change at any time. Unlike the sampled
// rates of Kafka's quotas, it allows no burst after a pause.
package pacing

import (
	"context"
	"math"
	"sync"
	"time"

	"golang.org/x/time/rate"
)

const (
	// Unlimited is a rate that no disk reaches. It means no limit, as do all higher rates and zero.
	Unlimited int64 = 1e12
	// Bytes are granted for one step at a time, so that a new rate soon applies and a slow transfer does not look hung.
	stepsPerSecond = 20
	// minDelay saves timers: a shorter delay is carried over to the next call.
	minDelay = 5 * time.Millisecond
)

// Pacer keeps all its callers together below a rate. The zero value is ready to use.
type Pacer struct {
	mu      sync.Mutex
	limiter rate.Limiter
	latest  time.Time // the limiter would count time twice if it went back
}

func limited(perSecond int64) bool { return perSecond > 0 && perSecond < Unlimited }

func stepBytes(perSecond int64) int { return int(min(perSecond/stepsPerSecond+1, math.MaxInt32)) }

// Charge counts a transfer that began at the given time, and returns when the next may begin.
func (p *Pacer) Charge(began time.Time, bytes int, perSecond int64) time.Time {
	if !limited(perSecond) || bytes == 0 {
		return began
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if began.After(p.latest) {
		p.latest = began
	}
	at := p.latest
	p.limiter.SetLimitAt(at, rate.Limit(perSecond))
	// The limiter refuses more than its burst, which is also how much it saves up during a pause.
	p.limiter.SetBurstAt(at, max(bytes, stepBytes(perSecond)))
	delay := p.limiter.ReserveN(at, bytes).DelayFrom(at)
	p.limiter.SetBurstAt(at, stepBytes(perSecond))
	return at.Add(delay)
}

// Take waits until some of the wanted bytes may be transferred, and returns how many.
func (p *Pacer) Take(ctx context.Context, wanted int, perSecond int64) (int, error) {
	if !limited(perSecond) {
		return wanted, ctx.Err()
	}
	granted := min(wanted, stepBytes(perSecond))
	if delay := time.Until(p.Charge(time.Now(), granted, perSecond)); delay >= minDelay {
		select {
		case <-time.After(delay):
		case <-ctx.Done():
		}
	}
	return granted, ctx.Err()
}

// Wait waits until all the bytes may be transferred. It asks for the rate again after each step.
func (p *Pacer) Wait(ctx context.Context, bytes int, perSecond func() int64) error {
	for bytes > 0 {
		granted, err := p.Take(ctx, bytes, perSecond())
		if err != nil {
			return err
		}
		bytes -= granted
	}
	return ctx.Err()
}
