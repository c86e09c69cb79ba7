package groupview

import (
	"testing"
	"time"

	"gregor/broker/internal/operate/inspect/history"
)

func TestManyGroupsWithoutOffsetsAreSampledLessOften(t *testing.T) {
	if got := (&sample{lags: make([]history.Lag, 40_000)}).pause(); got != 2*history.Interval {
		t.Errorf("got a pause of %v", got)
	}
}

func TestManyOffsetsAreSampledLessOften(t *testing.T) {
	const intervals = 60
	for offsets, want := range map[int]int{0: 60, 99_999: 60, 100_000: 30, 1_100_000: 5} {
		last, now, samples := new(sample), time.Unix(1e9, 0), 0
		for range intervals {
			if now = now.Add(history.Interval); last.isDue(now) {
				last = &sample{taken: now.Add(300 * time.Millisecond), offsets: offsets}
				samples++
			}
		}
		if samples != want {
			t.Errorf("%d offsets are measured %d times in %d intervals, want %d", offsets, samples, intervals, want)
		}
	}
}
