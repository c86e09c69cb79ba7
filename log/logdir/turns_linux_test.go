package logdir

import (
	"context"
	"errors"
	"math"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sys/unix"

	"gregor/log"
	"gregor/log/compact"
	"gregor/log/diskturn"
)

const coldBatches, coldBatchBytes = 20, 100_000

// withColdLog runs a test after a restart, with a first segment that is not in the page cache and a producer at work.
func withColdLog(t *testing.T, name string, test func(*testing.T, *log.Log)) {
	t.Run(name, func(t *testing.T) {
		if unix.Access("/var/tmp", unix.W_OK) == nil {
			t.Setenv("TMPDIR", "/var/tmp") // the usual one may be in memory
		}
		synctest.Test(t, func(t *testing.T) {
			o := realOptions(t.TempDir())
			o.Config = func(string) log.Config { return log.Config{SegmentBytes: coldBatches*coldBatchBytes + 9000} }
			d := mustOpen(t, o)
			mustCreate(t, d, spec("a", 0))
			for range coldBatches + 1 {
				appendValue(t, d.Partitions()[0].Log(), strings.Repeat("v", coldBatchBytes))
			}
			must(t, d.Close())
			d = mustOpen(t, o)
			defer d.Abandon()
			l := d.Partitions()[0].Log()
			appendOne(t, l)
			synctest.Wait()
			evictFirstSegment(t, l)
			test(t, l)
		})
	})
}

func evictFirstSegment(t *testing.T, l *log.Log) {
	slice, err := l.Fetch(log.FetchRequest{Offset: 0, Limit: log.ToLogEnd, MinOne: true})
	must(t, err)
	defer slice.Release()
	path := filepath.Join(l.Dir(), "00000000000000000000.log")
	_, err = os.ReadFile(path) // waits for the kernel's read-ahead, whose pages could not be evicted
	must(t, err)
	file, err := os.Open(path)
	must(t, err)
	defer file.Close()
	seenCached := diskturn.Cached(slice.File, 0, 1)
	must(t, unix.Fadvise(int(file.Fd()), 0, 0, unix.FADV_DONTNEED))
	var stat unix.Cachestat_t
	if unix.Cachestat(uint(file.Fd()), new(unix.CachestatRange), &stat, 0) != nil || stat.Cache > 0 || !seenCached {
		t.Skip("this system does not show that the segment has left the page cache")
	}
}

func wantReadInTurns(t *testing.T, l *log.Log, work diskturn.Work) {
	t.Helper()
	if got := l.Disk().Stats().Bytes[work]; got < coldBatches*coldBatchBytes*3/4 {
		t.Errorf("%v has read only %d bytes in turns", work, got)
	}
}

func TestColdReadsTakeTurns(t *testing.T) {
	fetch := func(t *testing.T, l *log.Log, wait time.Duration) log.Slice {
		reader := diskturn.Reader{Work: diskturn.Consumers, Deadline: time.Now().Add(wait)}
		slice, err := l.Fetch(log.FetchRequest{
			Offset: 0, MaxBytes: math.MaxInt32, Limit: log.ToLogEnd, MinOne: true, InTurn: true, Reader: reader,
		})
		must(t, err)
		t.Cleanup(slice.Release)
		return slice.Slice
	}
	withColdLog(t, "a fetch, but not a second one", func(t *testing.T, l *log.Log) {
		first := fetch(t, l, time.Second)
		wantReadInTurns(t, l, diskturn.Consumers)
		before := l.Disk().Stats()
		if second := fetch(t, l, 0); second.Size != first.Size || l.Disk().Stats() != before {
			t.Errorf("the page cache gave %d of %d bytes, with %+v", second.Size, first.Size, l.Disk().Stats())
		}
	})
	withColdLog(t, "a fetch that is out of time", func(t *testing.T, l *log.Log) {
		if slice := fetch(t, l, 0); slice.Size < slice.FirstBatch || slice.Size >= coldBatches*coldBatchBytes {
			t.Errorf("got %d bytes, want little more than the first batch", slice.Size)
		}
	})
	withColdLog(t, "a copy", func(t *testing.T, l *log.Log) {
		slice, err := l.Fetch(log.FetchRequest{
			Offset: 0, MaxBytes: math.MaxInt,
			Limit: log.ToLogEnd, MinOne: true,
			InTurn: true, Reader: diskturn.Reader{Work: diskturn.Archive},
		})
		must(t, err)
		_, err = slice.Detach()
		must(t, err)
		wantReadInTurns(t, l, diskturn.Archive)
	})
	withColdLog(t, "scrubbing", func(t *testing.T, l *log.Log) {
		_, err := l.Scrub(l.SegmentAt(0), log.ScrubOptions{})
		must(t, err)
		wantReadInTurns(t, l, diskturn.Scrub)
	})
	withColdLog(t, "compaction", func(t *testing.T, l *log.Log) {
		limits := compact.Limits{Bytes: 1 << 20, Load: 0.9}
		_, err := l.Clean(t.Context(), log.CleanOptions{Bound: math.MaxInt64, Index: limits})
		must(t, err)
		wantReadInTurns(t, l, diskturn.Compaction)
	})
	withColdLog(t, "a move", func(t *testing.T, l *log.Log) {
		move := l.NewMove(t.TempDir())
		move.TakeTurns(nil)
		must(t, move.Copy(t.Context()))
		wantReadInTurns(t, l, diskturn.Move)
	})
}

func TestAReaderThatFallsBehindOnAFullDiskIsReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := mustOpen(t, realOptions(t.TempDir()))
		defer d.Abandon()
		mustCreate(t, d, spec("a", 0))
		l := d.Partitions()[0].Log()
		disk := l.Disk()
		disk.Awaited(diskturn.Frame, 1, time.Millisecond)
		for second := range int64(60) {
			appendValue(t, l, strings.Repeat("v", coldBatchBytes))
			appendValue(t, l, strings.Repeat("v", coldBatchBytes))
			must(t, l.Flush())
			slice, err := l.Fetch(log.FetchRequest{
				Offset: second,
				Limit:  log.ToLogEnd, MinOne: true,
				InTurn: true, Reader: diskturn.Reader{Work: diskturn.Archive},
			})
			must(t, err)
			slice.Release()
			disk.Awaited(diskturn.Frame, 4096, 2*time.Second)
			disk.Do(diskturn.Archive, math.MaxInt32, func(int64) { time.Sleep(time.Second) })
		}
		s := disk.Stats().Saturation
		if s == nil {
			t.Fatal("the disk is not saturated")
		}
		const piece = 256 << 10
		want := float64(s.Bulk[diskturn.Archive]) / piece * coldBatchBytes
		if math.Abs(float64(s.Losing[diskturn.Archive])/want-1) > 0.2 {
			t.Errorf("the reader loses a batch with each piece that it moves, and the saturation is %+v", s)
		}
	})
}

func TestACompactionIsReportedAsLosingDuringItsFirstRound(t *testing.T) {
	// The clean reads each batch twice, so it finishes one for every two that it reads.
	for readsPerAppend, losing := range map[int]bool{1: true, 4: false} {
		synctest.Test(t, func(t *testing.T) {
			o := realOptions(t.TempDir())
			o.Config = func(string) log.Config { return log.Config{SegmentBytes: 1 << 20} }
			d := mustOpen(t, o)
			defer d.Abandon()
			mustCreate(t, d, spec("a", 0))
			l := d.Partitions()[0].Log()
			value := strings.Repeat("v", 3*coldBatchBytes)
			for range 70 {
				appendValue(t, l, value)
			}
			must(t, l.Flush())

			disk, reads := l.Disk(), 0
			disk.Awaited(diskturn.Frame, 1, time.Millisecond)
			slowRead := func(int) error {
				if reads++; reads > 60 {
					return context.Canceled
				}
				if reads%readsPerAppend == 0 {
					appendValue(t, l, value)
				}
				disk.Awaited(diskturn.Frame, 4096, 2*time.Second)
				disk.Do(diskturn.Compaction, math.MaxInt32, func(int64) { time.Sleep(time.Second) })
				return nil
			}
			limits := compact.Limits{Bytes: 1 << 20, Load: 0.9}
			_, err := l.Clean(t.Context(), log.CleanOptions{Bound: math.MaxInt64, Index: limits, Pace: slowRead})
			if !errors.Is(err, context.Canceled) {
				t.Fatalf("the clean should still be running, and got %v", err)
			}
			if s := disk.Stats().Saturation; s == nil || (s.Losing[diskturn.Compaction] > 0) != losing {
				t.Errorf("with an append for every %d reads, the saturation is %+v", readsPerAppend, s)
			}
		})
	}
}
