package perf

import (
	"testing"
	"time"
)

func TestPercentiles(t *testing.T) {
	var samples []time.Duration
	for i := range time.Duration(1000) {
		samples = append(samples, (1000-i)*time.Millisecond)
	}
	if got, want := *percentiles(samples), (latency{500, 950, 990, 999, 1000}); got != want {
		t.Errorf("got %v, want %v", got, want)
	}
}
