package log

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"gregor/log/batch"
)

func forecast(t *testing.T, l *Log, r Retention) Forecast {
	t.Helper()
	f, err := l.Forecast(t.Context(), r)
	must(t, err)
	return f
}

// randomLog returns a log with timestamps around now and out of order. It may have been reopened, have lost records
// to DeleteRecords, and have records above its high watermark.
func randomLog(t *testing.T, r *rand.Rand, now *clock) *Log {
	o := options(newFS(t))
	o.Now, o.Config = now.Now, Config{SegmentBytes: 600, IndexIntervalBytes: 1 + r.IntN(400)}
	l := mustOpen(t, o)
	write := func(batches int) {
		for range batches {
			ts := now.Now().UnixMilli() - 1500 + 60*l.EndOffset() + r.Int64N(900)
			mustAppend(t, l, batchOf(t, 1+r.IntN(2), r.IntN(200), ts, batch.Options{}))
		}
	}
	write(r.IntN(16))
	must(t, l.Flush())
	if r.IntN(3) == 0 {
		must(t, l.Close())
		l = mustOpen(t, reopened(o, l, true))
	}
	if r.IntN(3) == 0 {
		must(t, l.MoveStart(r.Int64N(l.EndOffset()+1)))
	}
	if r.IntN(4) == 0 {
		write(1 + r.IntN(3)) // not synced, and so not committed
	}
	t.Cleanup(l.Abandon)
	return l
}

// One forecast names the segments that Retain deletes now, and for the others the millisecond at which it will.
func TestForecastIsWhatRetainDoes(t *testing.T) {
	seen := map[Verdict]bool{}
	for seed := range uint64(400) {
		r, now := rng(seed), newClock()
		l, limits := randomLog(t, r, now), Forever()
		if r.IntN(4) > 0 {
			limits.Ms = r.Int64N(1200)
		}
		if r.IntN(2) > 0 {
			limits.Bytes = max(r.Int64N(4000)-200, 0)
		}
		start := l.StartOffset()
		f := forecast(t, l, limits)
		if l.StartOffset() != start {
			t.Fatalf("seed %d: the forecast moved the log start", seed)
		}
		times := []int64{now.Now().UnixMilli()}
		for _, s := range f.Segments {
			seen[s.Verdict] = true
			if !s.Verdict.Deletes() && s.DueMs < math.MaxInt64 {
				times = append(times, s.DueMs, s.DueMs+1)
			}
		}
		slices.Sort(times)
		for _, at := range append(times, times[len(times)-1]+1e9) {
			now.advance(time.UnixMilli(at).Sub(now.Now()))
			retain(t, l, limits)
			for _, s := range f.Segments {
				gone := s.Bytes > 0 && l.StartOffset() >= s.Next && l.list.Load().active().base != s.Base
				if want := s.Verdict.Deletes() || at > s.DueMs; gone != want {
					t.Fatalf("seed %d, %+v at %d: log start %d, but the forecast was %+v",
						seed, limits, at, l.StartOffset(), s)
				}
			}
		}
	}
	if len(seen) != 10 {
		t.Errorf("the seeds reach only these verdicts: %v", seen)
	}
}

func TestForecastOfGrowth(t *testing.T) {
	o := options(newFS(t))
	now := o.Now().UnixMilli()
	l, limits := stamped(t, o, now, now), Retention{Ms: -1, Bytes: 1200}
	defer l.Abandon()
	for _, want := range []int64{600, 300, 0} {
		if s := forecast(t, l, limits).Segments[0]; s.BytesToGo != want || retain(t, l, limits) != (want == 0) {
			t.Fatalf("%+v, want %d bytes to go; the log starts at %d", s, want, l.StartOffset())
		}
		mustAppend(t, l, batchOf(t, 1, 225, now, batch.Options{}))
	}
}

func TestForecastIsWhenAppendRolls(t *testing.T) {
	r, o := rng(1), options(newFS(t))
	o.Config = Config{SegmentBytes: 900, SegmentMs: 100, SegmentJitterMs: 30, SegmentIndexBytes: 48, IndexIntervalBytes: 1}
	l := mustOpen(t, o)
	defer l.Abandon()
	for ts := int64(1000); ts < 6000; ts += r.Int64N(70) {
		f, b := forecast(t, l, Forever()), batchOf(t, 1, r.IntN(300), ts, batch.Options{})
		mustAppend(t, l, b)
		rolled := len(*l.list.Load()) > len(f.Segments)
		if want := int64(len(b)) > f.RollBytes || ts > f.RollAfterMs; rolled != want {
			t.Fatalf("%d bytes at %d: rolled %v, with limits of %d bytes and %d",
				len(b), ts, rolled, f.RollBytes, f.RollAfterMs)
		}
	}
}

func TestForecastOfDeletedSegments(t *testing.T) {
	o, now := options(newFS(t)), newClock()
	o.Now = now.Now
	l := stamped(t, o, 1000, 2000, 3000)
	defer l.Abandon()
	l.SetConfig(Config{FileDeleteDelayMs: 500})
	reader, err := l.Fetch(FetchRequest{Offset: 0, MaxBytes: 100, Limit: ToHighWatermark, MinOne: true})
	must(t, err)
	must(t, l.AdvanceStart(4))
	due := now.Now().UnixMilli() + 500
	check := func(want ...DeletedSegment) {
		t.Helper()
		l.Sweep()
		if got := forecast(t, l, Forever()).Deleted; !slices.Equal(got, want) || len(l.discards.lingering) != len(want) {
			t.Fatalf("deleted segments %+v, want %+v", got, want)
		}
	}
	check(DeletedSegment{0, 600, due, true}, DeletedSegment{2, 600, due, false})
	now.advance(time.Second)
	check(DeletedSegment{0, 600, due, true})
	reader.Release()
	check()
}

// Whatever would delete a segment, a limit set by Keeping saves it, and the forecast gives that limit's reason.
func TestKeepingOverridesEveryLimit(t *testing.T) {
	seen := map[Verdict]bool{}
	for seed := range uint64(200) {
		r := rng(seed)
		l := randomLog(t, r, newClock())
		start, end := l.StartOffset(), l.EndOffset()
		limits := Retention{Ms: r.Int64N(1200), Bytes: r.Int64N(4000)}
		from := r.Int64N(end + 2)
		limits = limits.Keeping(from+1, "higher").Keeping(from, "lowest").Keeping(from, "later")
		want := start
		for _, s := range forecast(t, l, limits).Segments {
			if seen[s.Verdict] = true; !s.Verdict.Deletes() {
				break
			}
			want = max(want, s.Next)
		}
		retain(t, l, limits)
		if got := l.StartOffset(); got != want || got > max(start, from) {
			t.Fatalf("seed %d: the start moved from %d to %d, forecast %d, kept from %d", seed, start, got, want, from)
		}
	}
	if !seen["lowest"] || !seen[DeleteExpired] || !seen[DeleteOverBytes] || seen["higher"] || seen["later"] {
		t.Errorf("verdicts: %v", seen)
	}
}
