package brokerview

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestOneSampleIsSkippedAfterAPause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		samples := 0
		sample := skipAfterPause(func(context.Context) error { samples++; return nil })
		for i, step := range []struct {
			after time.Duration
			want  int
		}{{firstSample, 1}, {sampleInterval, 2}, {time.Hour, 2}, {sampleInterval, 3}, {time.Hour, 3}, {time.Hour, 4}} {
			time.Sleep(step.after)
			if err := sample(t.Context()); err != nil || samples != step.want {
				t.Fatalf("step %d: %d samples, want %d: %v", i, samples, step.want, err)
			}
		}
	})
}
