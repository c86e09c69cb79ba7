package fetch

import (
	"testing"
	"time"
)

func TestRepeats(t *testing.T) {
	var r repeats
	start := time.Now()
	for i, step := range []struct {
		follower int32
		offset   int64
		after    time.Duration
		want     int
	}{
		{1, 0, 0, 1}, {1, 0, 0, 2}, {2, 0, 0, 1}, {1, 0, time.Second, 3},
		{1, 5, time.Second, 1}, {1, 5, time.Second, 2}, {1, 5, 2 * repeatsMemory, 1},
	} {
		if got := r.count(destination{follower: step.follower}, step.offset, start.Add(step.after)); got != step.want {
			t.Errorf("step %d: got %d, want %d", i, got, step.want)
		}
	}
}
