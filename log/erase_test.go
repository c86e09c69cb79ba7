package log

import (
	"testing"
	"time"

	"gregor/log/batch"
)

func TestOneProducersClockDoesNotPostponeCompaction(t *testing.T) {
	const lag = time.Minute
	now := newClock()
	o := options(newFS(t))
	o.Now = now.Now
	o.Config.SegmentMs = lag.Milliseconds()
	l := mustOpen(t, o)
	now.advance(time.Hour) // an empty segment does not age
	written := now.Now()
	mustAppend(t, l, batchOf(t, 1, 10, written.Add(50*time.Minute).UnixMilli(), batch.Options{}))
	mustAppend(t, l, batchOf(t, 1, 10, written.UnixMilli(), batch.Options{}))
	must(t, l.Flush())
	cleanableAfter := func(wait, minLag time.Duration) Cleanable {
		t.Helper()
		now.advance(wait)
		must(t, l.PrepareCompaction(t.Context(), lag.Milliseconds()))
		c, err := l.Cleanable(minLag.Milliseconds(), true)
		must(t, err)
		return c
	}
	if c := cleanableAfter(lag, 0); c.DirtyBytes > 0 {
		t.Errorf("the segment has rolled early: %+v", c)
	}
	if c := cleanableAfter(time.Second, 0); c.DirtyBytes == 0 || c.OldestMs != written.UnixMilli() {
		t.Errorf("the records are not overdue after the maximum lag: %+v", c)
	}
	if c := cleanableAfter(0, lag); c.DirtyBytes > 0 {
		t.Errorf("the minimum lag is ignored: %+v", c)
	}
	if c := cleanableAfter(lag, lag); c.DirtyBytes == 0 {
		t.Errorf("the minimum lag counts from a time in the future: %+v", c)
	}
}
