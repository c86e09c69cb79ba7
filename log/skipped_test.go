package log

import (
	"errors"
	"math"
	"slices"
	"syscall"
	"testing"
	"time"

	"gregor/log/batch"
	"gregor/log/compact"
	"gregor/log/skipped"
	"gregor/log/vfs/faultfs"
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
			_, err := f.Append(batches, CopyOptions{})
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
			if got := l.Skips(); !slices.Equal(got, skipped.Ranges{{From: 1, To: next}}) {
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
		l.Skips() // caches a range that is not complete yet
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
		if got := l.Skips(); got != nil {
			t.Errorf("a log that was truncated has the skips %v", got)
		}
	}
}

// gapLog is a log with two records, a gap up to gapEnd, and two more records. The second of each pair has the same key.
type gapLog struct {
	*Log
	t *testing.T
}

const gapFrom, gapEnd = 2, 2 + skipped.MinOffsets

func newGapLog(t *testing.T, o Options) gapLog {
	l := gapLog{mustOpen(t, o), t}
	l.follow(l.records(0))
	l.follow(skipped.Filler(gapFrom, gapEnd-1, 0))
	l.follow(l.records(gapEnd))
	return l
}

func (l gapLog) records(offset int64) []byte {
	b := batchOf(l.t, 2, 10, 1000, batch.Options{})
	batch.Stamp(b, offset, 0)
	return b
}

func (l gapLog) follow(batches []byte) {
	f := l.Follow(math.MaxInt32)
	_, err := f.Append(batches, CopyOptions{})
	must(l.t, err)
	must(l.t, l.Flush())
	must(l.t, f.SetHighWatermark(l.EndOffset()))
}

func (l gapLog) roll() {
	must(l.t, l.Roll(l.SegmentAt(l.EndOffset()).Base()))
	must(l.t, l.Flush())
}

func (l gapLog) mustStartFor(offset int64) int64 {
	start, err := l.StartFor(offset)
	must(l.t, err)
	return start
}

func TestStartPassesAGapOnlyWithARecord(t *testing.T) {
	l := newGapLog(t, options(newFS(t)))
	for offset, want := range map[int64]int64{
		1: 1, gapFrom: gapFrom, gapFrom + 1: gapFrom, gapEnd: gapFrom, gapEnd + 1: gapEnd + 1,
	} {
		if got := l.mustStartFor(offset); got != want {
			t.Errorf("without the records below %d the log starts at %d, want %d", offset, got, want)
		}
	}
	must(t, l.MoveStart(gapFrom+5)) // as a leader of another release may have done
	if got := l.mustStartFor(gapEnd); got != gapFrom+5 {
		t.Errorf("a log that starts inside the gap is to start at %d, want %d", got, gapFrom+5)
	}
}

func (l gapLog) gapPath() string {
	list := *l.list.Load()
	return list[list.find(gapFrom)].path(logExt)
}

// failReads makes the segment of the gap unreadable.
func (l gapLog) failReads(disk *faultfs.FS) (heal func()) {
	return disk.Add(faultfs.Rule{Kind: faultfs.Read, Path: l.gapPath(), Err: syscall.EIO})
}

func TestRetentionWaitsForAnUnreadableGap(t *testing.T) {
	disk := faultfs.New(newFS(t))
	l := gapLog{mustOpen(t, options(disk)), t}
	l.follow(l.records(0))
	l.follow(skipped.Filler(gapFrom, gapEnd-1, 0))
	everything := Retention{Ms: -1, Bytes: 0}
	heal := l.failReads(disk)
	if _, err := l.Retain(t.Context(), everything); !errors.Is(err, syscall.EIO) || l.StartOffset() != 0 {
		t.Fatalf("retention moves the start to %d, with the error %v", l.StartOffset(), err)
	}
	if forecast, err := l.Forecast(t.Context(), everything); err != nil || !forecast.Segments[0].Verdict.Deletes() {
		t.Errorf("the forecast is %+v, with the error %v", forecast, err)
	}
	heal()
	if retain(t, l.Log, everything); l.StartOffset() != gapFrom {
		t.Errorf("retention moves the start to %d, want %d", l.StartOffset(), gapFrom)
	}
}

func TestStartPassesAnUnreadableGapOnlyWithAReadableRecord(t *testing.T) {
	for _, isKnown := range []bool{false, true} {
		disk := faultfs.New(newFS(t))
		l := newGapLog(t, options(disk))
		l.roll()
		l.follow(l.records(gapEnd + 2))
		offsets := []int64{gapFrom + 1, gapEnd, gapEnd + 1}
		if isKnown {
			l.Skips()
			offsets = []int64{gapEnd + 1}
		}
		l.failReads(disk)
		for _, offset := range offsets {
			if start, err := l.StartFor(offset); !errors.Is(err, syscall.EIO) {
				t.Errorf("without the records below %d the log starts at %d, with the error %v", offset, start, err)
			}
		}
		for _, offset := range []int64{gapFrom, gapEnd + 3} {
			if got := l.mustStartFor(offset); got != offset {
				t.Errorf("without the records below %d the log starts at %d", offset, got)
			}
		}
	}
}

func TestCompactionKeepsAGap(t *testing.T) {
	o := options(newFS(t))
	o.Config.Compacted = true
	l := newGapLog(t, o)
	for _, offset := range []int64{gapEnd + 2, gapEnd + 4} { // each replaces all earlier records
		l.roll()
		l.follow(l.records(offset))
	}
	l.roll()
	_, err := l.Clean(t.Context(), CleanOptions{Bound: l.RecoveryPoint(), Index: compact.Limits{Bytes: 1 << 10, Load: 0.9}})
	must(t, err)
	must(t, l.Close())
	l.Log = mustOpen(t, reopened(o, l.Log, true))
	if got := l.Skips(); !slices.Equal(got, skipped.Ranges{{From: gapFrom, To: gapEnd}}) {
		t.Errorf("after compaction the skips are %v", got)
	}
	if got := l.mustStartFor(gapEnd + 4); got != gapFrom {
		t.Errorf("a trim that deletes no record after the gap moves the start to %d, want %d", got, gapFrom)
	}
	retain(t, l.Log, Retention{Ms: -1, Bytes: 1})
	if got := l.StartOffset(); got != gapFrom {
		t.Errorf("retention moves the start to %d, want %d", got, gapFrom)
	}
}

func TestCompactionKeepsAGapAfterAFailedRead(t *testing.T) {
	for failing := 0; ; failing++ {
		disk := faultfs.New(newFS(t))
		o := options(disk)
		o.Config.Compacted = true
		l := newGapLog(t, o)
		l.roll()
		path := l.gapPath()
		reads := 0
		heal := disk.Add(faultfs.Rule{Kind: faultfs.Read, Path: path, Err: syscall.EIO, Match: func(faultfs.Op) bool {
			reads++
			return reads == failing+1
		}})
		clean := CleanOptions{Bound: l.RecoveryPoint(), Index: compact.Limits{Bytes: 1 << 10, Load: 0.9}}
		if _, err := l.Clean(t.Context(), clean); err != nil && !errors.Is(err, syscall.EIO) {
			t.Fatal(err)
		}
		heal()
		_, err := l.Clean(t.Context(), clean)
		must(t, err)
		if got := l.Skips(); !slices.Equal(got, skipped.Ranges{{From: gapFrom, To: gapEnd}}) {
			t.Errorf("after read %d has failed, the skips are %v", failing, got)
		}
		if reads <= failing {
			return
		}
	}
}

func TestOnlyALossAfterItsLastRecordMayHaveTakenAMarker(t *testing.T) {
	o := options(newFS(t))
	l := gapLog{mustOpen(t, o), t}
	write := func(sequence int32) {
		b := batchOf(t, 1, 10, 1000, batch.Options{Transactional: true, Producer: &batch.Producer{ID: 7, Sequence: sequence}})
		batch.Stamp(b, l.EndOffset(), 0)
		l.follow(b)
	}
	skip := func(filler func(int64, int64, int32) []byte) {
		l.follow(filler(l.EndOffset(), l.EndOffset()+skipped.MinOffsets-1, 0))
	}
	want := func(after string, lacks bool) {
		t.Helper()
		if got, err := l.MayLackMarker(l.OpenTransactions()[0]); got != lacks || err != nil {
			t.Errorf("after %s, MayLackMarker is %t, with the error %v", after, got, err)
		}
	}
	write(0)
	skip(skipped.Filler)
	want("a gap without a loss", false)
	skip(skipped.LossFiller)
	want("a loss", true)
	skip(skipped.Filler)
	must(t, l.Close())
	l.Log = mustOpen(t, reopened(o, l.Log, true))
	want("another gap and a restart", true)
	write(1)
	want("a further record", false)
}

// Compaction waits for such a segment, so the scrubber must learn of it at once.
func TestUnreadableHeadOfAWideSegmentIsSuspect(t *testing.T) {
	disk := faultfs.New(newFS(t))
	l := gapLog{mustOpen(t, options(disk)), t}
	l.follow(l.records(0))
	l.follow(skipped.Filler(gapFrom, gapEnd-1, 0))
	l.failReads(disk)
	l.Skips()
	if _, isSuspect := l.Suspect(); !isSuspect {
		t.Error("no segment is suspect after a failed read")
	}
}
