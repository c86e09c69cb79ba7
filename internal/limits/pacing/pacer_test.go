package pacing

import (
	"context"
	"errors"
	"math"
	"testing"
	"testing/synctest"
	"time"
)

func TestCharge(t *testing.T) {
	var p Pacer
	start := time.Unix(1000, 0)
	for _, c := range []struct {
		name              string
		beganMs, bytes    int
		perSecond, wantMs int64
	}{
		{"no burst at the start", 0, 500, 1000, 500},
		{"callers share the rate", 100, 500, 1000, 1000},
		{"an earlier transfer is charged late", 50, 500, 1000, 1500},
		{"a pause saves up one step", 9000, 551, 1000, 9500},
		{"zero is no limit", 9000, 1 << 30, 0, 9000},
		{"Kafka's default is no limit", 9000, 1 << 30, math.MaxInt64, 9000},
	} {
		next := p.Charge(start.Add(time.Duration(c.beganMs)*time.Millisecond), c.bytes, c.perSecond)
		if got := next.Sub(start).Round(time.Millisecond).Milliseconds(); got != c.wantMs {
			t.Errorf("%s: next at %d ms, want %d", c.name, got, c.wantMs)
		}
	}
}

func TestWaitFollowsTheRateAndTheContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var p Pacer
		began := time.Now()
		err := p.Wait(t.Context(), 1e6, func() int64 {
			if time.Since(began) < time.Second {
				return 100
			}
			return 1e6
		})
		if took := time.Since(began); err != nil || took.Round(200*time.Millisecond) != 2*time.Second {
			t.Errorf("took %v: %v", took, err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := p.Wait(ctx, 1e6, func() int64 { return 1 }); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("after the deadline: %v", err)
		}
	})
}
