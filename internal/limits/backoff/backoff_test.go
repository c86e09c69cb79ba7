package backoff

import (
	"math"
	"testing"
	"time"
)

func TestDelaysDoubleUpToTheLimit(t *testing.T) {
	var b Backoff
	seen := map[time.Duration]bool{}
	for range 10 {
		for _, seconds := range []time.Duration{1, 2, 4, 5, 5} {
			got, want := b.Next(time.Second, 5*time.Second), seconds*time.Second
			if got > want || got < want*4/5 || !b.Reached(want) || b.Reached(want+1) {
				t.Fatalf("got %v, want up to a fifth below %v", got, want)
			}
			seen[got] = true
		}
		b.Reset()
	}
	if len(seen) <= 4 {
		t.Errorf("no jitter: %v", seen)
	}
}

func TestExtremeLimits(t *testing.T) {
	for _, limit := range []time.Duration{0, 1, math.MaxInt64} {
		var b Backoff
		for range 100 {
			b.Next(time.Second, limit)
		}
		if got := b.Next(time.Second, limit); got < limit/2 || got > limit {
			t.Errorf("limit %v: got %v", limit, got)
		}
	}
}
