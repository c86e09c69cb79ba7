package throttle

import (
	"math"
	"testing"
	"time"
)

func TestSenderThatObeysKeepsTheRate(t *testing.T) {
	const limit, seconds = 100_000, 300
	throttle := New(func() int64 { return limit }, 11, time.Second)
	start, sent := time.Unix(1000, 0), 0
	for now := start; now.Sub(start) < seconds*time.Second; now = now.Add(10 * time.Millisecond) {
		if !throttle.Exceeded(now) {
			throttle.Record(10_000, now)
			sent += 10_000
		}
	}
	if rate := sent / seconds; rate < limit*9/10 || rate > limit*11/10 {
		t.Errorf("sent %d bytes per second, want about %d", rate, limit)
	}
}

func TestExceededEndsWithTimeOrAHigherLimit(t *testing.T) {
	limit, now := int64(1000), time.Unix(1000, 0)
	throttle := New(func() int64 { return limit }, 11, time.Second)
	if throttle.Exceeded(now) {
		t.Error("exceeded before any traffic")
	}
	throttle.Record(1<<20, now)
	if !throttle.Exceeded(now.Add(10 * time.Second)) {
		t.Error("not exceeded while the burst is within the windows")
	}
	limit = math.MaxInt64
	if throttle.Exceeded(now.Add(10 * time.Second)) {
		t.Error("exceeded without a limit")
	}
	limit = 1000
	if throttle.Exceeded(now.Add(11 * time.Second)) {
		t.Error("exceeded after the burst has left the windows")
	}
}
