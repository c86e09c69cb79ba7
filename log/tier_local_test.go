package log

import (
	"errors"
	"math"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"gregor/internal/testkit/shorttest"
	"gregor/log/batch"
	"gregor/log/producer"
	"gregor/log/vfs/crashfs"
	"gregor/log/vfs/faultfs"
)

// The log of newTieredLog has one record in each segment. Its leader epoch rises every third offset.
const (
	tieredStart = 1 // the log start, where a transaction begins
	tieredLocal = 8 // the local start after offload
	tieredEnd   = 12
)

func idempotent(t *testing.T, sequence int32) []byte {
	return batchOf(t, 1, 20, 1000, batch.Options{Producer: &batch.Producer{ID: 2, Sequence: sequence}})
}

func newTieredLog(t *testing.T) *testLog {
	p := newTestLog(t, func(o *Options) { o.Config = Config{SegmentBytes: 120, FileDeleteDelayMs: 60_000} })
	for offset := range int32(tieredEnd - 1) {
		b := batchOf(t, 1, 20, 1000, batch.Options{})
		if offset == tieredStart {
			b = inTransaction(t, 1, 0)
		} else if offset >= 2 && offset < 6 {
			b = idempotent(t, offset-2)
		}
		_, err := appendTo(p.Log, b, offset/3)
		must(t, err)
	}
	_, err := p.AppendMarker(producer.Marker{ProducerID: 1}, 3)
	must(t, errors.Join(err, p.Flush(), p.AdvanceStart(tieredStart), p.mem.SyncAll("/")))
	return p
}

func (p *testLog) offload(below int64) *testLog {
	p.t.Helper()
	_, _, err := p.Log.DeleteCopied(func() int64 { return below })
	must(p.t, err)
	return p
}

// cutsDuring returns the disks that a crash can leave while f runs. The last is that of a power cut after it.
func (p *testLog) cutsDuring(f func()) (cuts []*crashfs.FS) {
	random := rng(1)
	policies := append(slices.Repeat([]crashfs.Policy{crashfs.Random()}, 6), crashfs.LoseAll(), crashfs.KeepAll())
	p.faults.Observe(func(op faultfs.Op) {
		if op.Kind.Changes() {
			for _, policy := range policies {
				cuts = append(cuts, p.mem.CrashClone(random, policy))
			}
		}
	})
	f()
	p.faults.Observe(nil)
	return append(cuts, p.mem.CrashClone(random, crashfs.LoseAll()))
}

// openCut opens a disk without any checkpoint.
func (p *testLog) openCut(disk *crashfs.FS) *Log {
	p.t.Helper()
	o := p.o
	o.FS = disk
	l := mustOpen(p.t, o)
	p.t.Cleanup(l.Abandon)
	must(p.t, l.Flush())
	return l
}

// wantRemoteHistory checks what l must know about the records of newTieredLog, whether or not it has them.
func wantRemoteHistory(t *testing.T, l *Log) {
	t.Helper()
	if want := (epochList{{0, 1}, {1, 3}, {2, 6}, {3, 9}}); l.StartOffset() != tieredStart || l.EndOffset() != tieredEnd ||
		!slices.Equal(l.epochs().truncateStart(tieredStart), want) {
		t.Fatalf("offsets %d to %d with the epochs %v", l.StartOffset(), l.EndOffset(), l.epochs())
	}
	aborted, err := l.AbortedIn(tieredStart, tieredStart+1)
	if err != nil || len(aborted) != 1 || aborted[0].FirstOffset != tieredStart {
		t.Fatalf("with the local start %d, aborted are %+v: %v", l.LocalStart(), aborted, err)
	}
	if _, err := l.Fetch(FetchRequest{Offset: l.LocalStart() - 1, MaxBytes: 100, Limit: ToLogEnd, MinOne: true}); !errors.Is(err, ErrOffsetOutOfRange) {
		t.Fatalf("reading below the local start: %v", err)
	}
	if got := len(readAll(t, l, l.LocalStart(), ToLogEnd)); int64(got) != tieredEnd-l.LocalStart() {
		t.Fatalf("%d batches from offset %d on", got, l.LocalStart())
	}
}

func TestACrashWhileCopiedSegmentsGoKeepsTheirHistory(t *testing.T) {
	p := newTieredLog(t)
	for _, cut := range shorttest.Sample(p.cutsDuring(func() { p.offload(4).offload(tieredLocal) })) {
		wantRemoteHistory(t, p.openCut(cut))
	}
	wantRemoteHistory(t, p.Log)
	if p.LocalStart() != tieredLocal || !p.Sweep().IsZero() {
		t.Errorf("the local start is %d, and files stay until %v", p.LocalStart(), p.Sweep())
	}
}

func TestRemoteHistorySurvivesDamagedFiles(t *testing.T) {
	for _, pattern := range []string{epochFile, "*.snapshot", "*8.snapshot", "*.txnindex"} {
		for _, before := range []bool{true, false} {
			p := newTieredLog(t)
			if !before {
				p.offload(tieredLocal)
			}
			entries, err := p.mem.List(testDir)
			must(t, err)
			for _, e := range entries {
				if match, _ := filepath.Match(pattern, e.Name()); match {
					must(t, writeFile(p.mem, filepath.Join(testDir, e.Name()), []byte("damaged")))
				}
			}
			t.Logf("%s, before the deletion: %v", pattern, before)
			wantRemoteHistory(t, p.offload(tieredLocal).openCut(p.mem.CrashClone(rng(1), crashfs.KeepAll())))
		}
	}
}

func TestRemoteRecordsStayAbortedWithoutAnyHint(t *testing.T) {
	leader := newTieredLog(t).offload(4).offload(tieredLocal)
	seed, err := leader.Log.LocalSeed()
	must(t, err)
	follower := newTestLog(t, func(o *Options) { o.Replicated = true })
	must(t, follower.Log.Seed(seed))
	wantSeeded(t, follower.Log, leader)
	for _, p := range []*testLog{leader, follower} {
		must(t, p.Log.MarkTiered())
		disk := p.mem.CrashClone(rng(1), crashfs.KeepAll())
		entries, err := disk.List(testDir)
		must(t, err)
		for _, e := range entries {
			if !e.IsDir() && filepath.Ext(e.Name()) != ".log" {
				must(t, disk.Remove(filepath.Join(testDir, e.Name())))
			}
		}
		wantRemoteHistory(t, p.openCut(disk))
	}
}

func TestRemoteRecordsWaitForMarkersThatWereLostLocally(t *testing.T) {
	p := newTieredLog(t).offload(tieredLocal)
	p.o.LogStart, p.o.Contents = tieredStart, p.Contents()
	must(t, p.Close())
	removeFiles(t, p.o, logExt)
	removeFiles(t, p.o, snapshotExt)
	if l := mustOpen(t, p.o); l.LastStable() > tieredLocal || !strings.Contains(DescribeLosses(l.Losses()), "read_committed") {
		t.Errorf("the last stable offset is %d, with the losses %v", l.LastStable(), l.Losses())
	}
}

func TestADamagedTierMarkNeverRaisesTheLogStart(t *testing.T) {
	p := newTieredLog(t).offload(tieredLocal)
	must(t, writeFile(p.mem, filepath.Join(testDir, TierDir, tierMarkFile), nil))
	p.o.LogStart = tieredStart
	wantRemoteHistory(t, p.openCut(p.mem.CrashClone(rng(1), crashfs.KeepAll())))
}

func TestATieredLogOfKafkaKeepsItsStart(t *testing.T) {
	p := newTieredLog(t).offload(tieredLocal)
	must(t, p.mem.RemoveAll(filepath.Join(testDir, TierDir)))
	disk := p.mem.CrashClone(rng(1), crashfs.KeepAll())
	p.o.LogStart = tieredStart
	for _, known := range []bool{true, false} {
		p.o.Config.Tiered = known
		wantRemoteHistory(t, p.openCut(disk))
		disk = disk.CrashClone(rng(1), crashfs.LoseAll())
	}
}

// wantSeeded has a log that was seeded from the leader's catch up and take over.
func wantSeeded(t *testing.T, l *Log, leader *testLog) {
	t.Helper()
	if l.HighWatermark() != tieredLocal || l.LastStable() != tieredStart {
		t.Fatalf("high watermark %d, last stable offset %d", l.HighWatermark(), l.LastStable())
	}
	mustFollow(t, l.Follow(3), slices.Concat(readAll(t, leader.Log, tieredLocal, ToLogEnd)...))
	must(t, errors.Join(l.Lead(3, NoLimit), l.Flush()))
	wantRemoteHistory(t, l)
	if a := mustAppend(t, l, idempotent(t, 1)); !a.Duplicate || a.BaseOffset != 3 {
		t.Fatalf("the retry of a remote batch: %+v", a)
	}
}

func TestACrashDuringASeedLeavesTheLogEmptyOrSeeded(t *testing.T) {
	leader := newTieredLog(t).offload(tieredLocal)
	seed, err := leader.Log.LocalSeed()
	must(t, err)
	p := newTestLog(t, func(o *Options) { o.Replicated = true })
	cuts := p.cutsDuring(func() { must(t, p.Log.Seed(seed)) })
	for i, cut := range cuts {
		l := p.openCut(cut)
		if l.EndOffset() == 0 && len(l.epochs()) == 0 && len(l.Producers()) == 0 && i < len(cuts)-1 {
			must(t, l.Seed(seed))
		}
		wantSeeded(t, l, leader)
	}
	wantSeeded(t, p.Log, leader)
	if err := p.Log.Seed(seed); !errors.Is(err, ErrOffsetOutOfRange) {
		t.Errorf("seeding a log that has records: %v", err)
	}
}

func TestACrashDuringASeededRebuildLeavesOneWholeLog(t *testing.T) {
	leader := newTieredLog(t).offload(tieredLocal)
	seed, err := leader.Log.LocalSeed()
	must(t, err)
	p := newTieredLog(t).offload(3)
	f := p.Follow(3)
	must(t, errors.Join(f.Truncate(5, noCheckpoints), p.Flush()))
	cuts := p.cutsDuring(func() {
		r, err := f.Rebuild(seed.Start)
		must(t, err)
		must(t, errors.Join(r.Log.Seed(seed), r.Install()))
		r.Discard()
	})
	p.o.Replicated, p.o.RecoveryPoint, p.o.HighWatermark = true, 5, 5
	for i, cut := range shorttest.Sample(cuts) {
		if l := p.openCut(cut); l.EndOffset() != 5 || l.LocalStart() != 3 || l.StartOffset() != tieredStart || i == len(cuts)-1 {
			wantSeeded(t, l, leader)
		}
	}
	wantSeeded(t, p.Log, leader)
}

func TestTruncationNeverRaisesTheStartOfATieredLog(t *testing.T) {
	for offset, end := range map[int64]int64{tieredLocal: tieredLocal, tieredLocal - 1: tieredStart, 0: 0} {
		p := newTieredLog(t).offload(tieredLocal)
		f := p.Follow(4)
		cuts := p.cutsDuring(func() { must(t, f.Truncate(offset, noCheckpoints)) })
		if p.EndOffset() != end || p.StartOffset() > tieredStart {
			t.Fatalf("after a truncation to %d the log has the offsets %d to %d", offset, p.StartOffset(), p.EndOffset())
		}
		for i, cut := range shorttest.Sample(cuts) {
			if l := p.openCut(cut); l.StartOffset() > tieredStart || l.LocalStart() > tieredLocal {
				t.Fatalf("truncation to %d, cut %d: the log starts at %d, locally at %d", offset, i, l.StartOffset(), l.LocalStart())
			}
		}
	}
}

func TestAMoveKeepsTheRemoteHistory(t *testing.T) {
	p := newTieredLog(t)
	must(t, errors.Join(p.mem.MkdirAll(futureDir), p.mem.SyncAll("/")))
	move := p.NewMove(futureDir)
	must(t, move.Copy(t.Context()))
	p.offload(tieredLocal)
	must(t, move.Finish(t.Context(), Committer{}, promotion(p.mem)))
	wantRemoteHistory(t, p.Log)
	p.o.Dir = movedDir
	wantRemoteHistory(t, p.openCut(p.mem.CrashClone(rng(1), crashfs.LoseAll())))
}

func TestCopiedSegmentsLeaveAFullDisk(t *testing.T) {
	p := newTieredLog(t)
	full := faultfs.Rule{Kind: faultfs.Write, Err: syscall.ENOSPC}
	free := p.faults.Add(full)
	if n, _, err := p.Log.DeleteCopied(func() int64 { return tieredLocal }); n > 0 || !errors.Is(err, ErrNoSpace) {
		t.Fatalf("%d segments went without a mark: %v", n, err)
	}
	free()
	must(t, errors.Join(p.Log.MarkTiered(), p.MoveStart(2)))
	for range 2 {
		_, err := appendTo(p.Log, batchOf(t, 1, 20, 1000, batch.Options{}), 4)
		must(t, errors.Join(err, p.Flush()))
	}
	p.faults.Add(full)
	if p.offload(tieredLocal); p.LocalStart() != tieredLocal {
		t.Errorf("the local start is %d", p.LocalStart())
	}
	if p.offload(math.MaxInt64); p.LocalStart() != tieredLocal+1 {
		t.Errorf("with an epoch that the mark lacks, the local start is %d", p.LocalStart())
	}
}

func TestRetentionAndUnmarkWaitForTheRemoteRecords(t *testing.T) {
	p := newTieredLog(t).offload(tieredLocal)
	for _, c := range []struct{ expired, start int64 }{{4, 4}, {tieredLocal, tieredEnd}} {
		must(t, p.AdvanceStart(c.expired))
		_, err := p.Retain(t.Context(), Retention{Ms: 0, Bytes: 0})
		must(t, errors.Join(err, p.Log.UnmarkTiered()))
		if _, err := p.mem.Stat(filepath.Join(testDir, TierDir)); p.StartOffset() != c.start || (err == nil) != p.hasRemoteOnly() {
			t.Errorf("expired below %d: the log starts at %d; its mark: %v", c.expired, p.StartOffset(), err)
		}
	}
}

func TestLocalRetentionRollsAnIdleSegment(t *testing.T) {
	p := newTestLog(t, nil)
	p.run(2, 10, time.Second)
	p.clock.advance(time.Minute)
	for _, c := range []struct {
		ms    int64
		roll  bool
		below int64
	}{{61_000, true, 0}, {59_000, false, 0}, {59_000, true, 2}, {0, true, 2}} {
		below, err := p.Log.ExpiredLocally(t.Context(), c.ms, -1, c.roll)
		if p.offload(math.MaxInt64); err != nil || below != c.below || p.LocalStart() != c.below || p.StartOffset() != 0 {
			t.Errorf("%+v: expired below %d, local start %d: %v", c, below, p.LocalStart(), err)
		}
	}
}

func TestAQuietTieredLogRollsAfterSegmentMs(t *testing.T) {
	p := newTestLog(t, func(o *Options) { o.Config.SegmentMs = 1500 })
	p.run(1, 10, 0)
	for second, want := range []int{1, 2, 2, 2} {
		p.clock.advance(time.Second)
		below, err := p.Log.ExpiredLocally(t.Context(), -1, -1, true)
		if got := len(p.SegmentIDs()); got != want || below != 0 || err != nil {
			t.Errorf("after %d s: %d segments, expired below %d: %v", second+1, got, below, err)
		}
	}
}

func TestOldTimestampsDoNotRollATieredLogAtEveryCheck(t *testing.T) {
	p := newTestLog(t, func(o *Options) { o.Config.SegmentMs = time.Hour.Milliseconds() })
	for range 8 {
		mustAppend(t, p.Log, batchOf(t, 1, 20, 1000, batch.Options{}))
		p.clock.advance(time.Minute)
		_, err := p.Log.ExpiredLocally(t.Context(), time.Hour.Milliseconds(), -1, true)
		must(t, err)
	}
	if got := len(p.SegmentIDs()); got != 2 {
		t.Errorf("%d segments after eight minutes, want 2", got)
	}
}

func FuzzTierMark(f *testing.F) {
	f.Add([]byte("1\n0\n2\n0 1\n4 9\n"))
	f.Add([]byte("1 8 7 2\n0\n1\n0 1\n"))
	f.Add([]byte("\ufeff1\r\n0\r\n0\r\n"))
	f.Fuzz(func(t *testing.T, b []byte) {
		if m, err := decodeTierMark(b); err == nil {
			if again, err := decodeTierMark(m.encode()); !reflect.DeepEqual(again, m) || m.start < 0 {
				t.Errorf("%+v comes back as %+v: %v", m, again, err)
			}
		}
	})
}

// A state that knew later batches would make a replica that starts from it drop them as duplicates.
func TestProducersAtASegmentAreTheSameWithoutSnapshots(t *testing.T) {
	p := newTieredLog(t)
	list := *p.list.Load()
	lastOffsets := func(base int64) (offsets []int64) {
		state, err := p.producersAt(list, base)
		must(t, err)
		for _, e := range state.Entries() {
			offsets = append(offsets, e.LastOffset)
		}
		slices.Sort(offsets)
		return offsets
	}
	want := map[int64][]int64{}
	for _, s := range list {
		want[s.base] = lastOffsets(s.base)
	}
	if removeFiles(t, p.o, snapshotExt) == 0 {
		t.Fatal("the log has no snapshots")
	}
	for _, s := range list {
		if got := lastOffsets(s.base); !slices.Equal(got, want[s.base]) {
			t.Errorf("at offset %d, the producers last wrote at %v, want %v", s.base, got, want[s.base])
		}
	}
}
