package log

import (
	"math"
	"slices"
	"testing"
	"time"

	"gregor/internal/logapi/tierlog"
	"gregor/log/batch"
)

func TestSkippedOffsetsExpireWithTheNextRecord(t *testing.T) {
	empty := func(base int64, offsets int32) []byte {
		return batch.AppendEmpty(nil, &batch.Header{
			BaseOffset: base, LastDelta: offsets - 1, Magic: 2, MaxTimestamp: -1,
			ProducerID: -1, ProducerEpoch: -1, BaseSequence: -1,
		})
	}
	for _, next := range []int64{1 + 1<<20, 1 << 30, 1 << 40} {
		clock, o := newClock(), options(newFS(t))
		o.Now = clock.Now
		l := mustOpen(t, o)
		follow := func(batches []byte) {
			f := l.Follow(math.MaxInt32)
			_, err := f.Append(batches)
			must(t, err)
			must(t, l.Flush())
			must(t, f.SetHighWatermark(l.EndOffset()))
		}
		record := func(offset int64) []byte {
			b := batchOf(t, 1, 10, clock.Now().UnixMilli(), batch.Options{})
			batch.Stamp(b, offset, 0)
			return b
		}
		wantStart := func(r Retention, want int64) {
			t.Helper()
			if retain(t, l, r); l.StartOffset() != want {
				t.Errorf("with a skip to %d, the log starts at %d, want %d", next, l.StartOffset(), want)
			}
			if got := l.Tier().Skips(); !slices.Equal(got, tierlog.Skips{{From: 1, To: next}}) {
				t.Errorf("with a skip to %d and the start at %d, the skips are %v", next, want, got)
			}
			forecast, err := l.Forecast(t.Context(), r)
			must(t, err)
			for _, s := range forecast.Segments {
				if s.Verdict.Deletes() && s.Verdict != DeleteBelowStart {
					t.Errorf("the forecast deletes a segment that has stayed: %+v", s)
				}
			}
		}
		follow(append(record(0), empty(1, 1<<20)...))
		l.Tier().Skips() // caches a range that is not complete yet
		if next > l.EndOffset() {
			follow(empty(next-1, 1))
		}
		wantStart(Retention{Ms: -1, Bytes: 0}, 1)
		clock.advance(100 * 365 * 24 * time.Hour) // also beyond the times of the files
		follow(record(next))
		wantStart(Retention{Ms: 1000, Bytes: -1}, 1)
		clock.advance(time.Hour)
		wantStart(Retention{Ms: 1000, Bytes: -1}, next+1)
		must(t, l.TruncateFullyAndStartAt(next-1))
		if got := l.Tier().Skips(); got != nil {
			t.Errorf("a log that was truncated has the skips %v", got)
		}
	}
}
