package log

import (
	"bytes"
	"errors"
	"math"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"gregor/log/batch"
	"gregor/log/compact"
	"gregor/log/producer"
	"gregor/log/vfs"
	"gregor/log/vfs/crashfs"
	"gregor/log/vfs/faultfs"
)

// leaders returns a leader's batches of three records, one at each of the base offsets.
func leaders(t testing.TB, epoch int32, bases ...int64) (records []byte) {
	t.Helper()
	for _, base := range bases {
		records = append(records, batchOf(t, 3, 40, 1000, batch.Options{BaseOffset: base, LeaderEpoch: epoch})...)
	}
	return records
}

func mustFollow(t testing.TB, f *Follower, records []byte) {
	t.Helper()
	if n, err := f.Append(records, CopyOptions{}); err != nil || n != len(records) {
		t.Fatalf("took %d of %d bytes: %v", n, len(records), err)
	}
}

func stored(t testing.TB, l *Log) []byte {
	t.Helper()
	return bytes.Join(readAll(t, l, l.StartOffset(), ToLogEnd), nil)
}

func noCheckpoints(int64) error { return nil }

func filesOf(t *testing.T, fsys vfs.FS) map[string]string {
	t.Helper()
	entries, err := fsys.List(testDir)
	must(t, err)
	files := map[string]string{}
	for _, e := range entries {
		b, err := vfs.ReadFile(fsys, filepath.Join(testDir, e.Name()), 1<<20)
		must(t, err)
		files[e.Name()] = string(b)
	}
	return files
}

// Segments, indexes, snapshots and epochs are all derived from the batches, however those are divided into responses.
func TestFollowerWritesTheSameFilesAsItsLeader(t *testing.T) {
	for seed, config := range []Config{
		{SegmentBytes: 2000, IndexIntervalBytes: 300},
		{SegmentIndexBytes: 60, IndexIntervalBytes: 200},
		{SegmentMs: 300},
	} {
		o, r := options(newFS(t)), rng(uint64(seed))
		o.Config = config
		leader, sequences := mustOpen(t, o), map[int64]int32{}
		for i := range int64(200) {
			must(t, leader.Lead(int32(i/30), NoLimit))
			switch id := r.Int64N(3); r.IntN(4) {
			case 0:
				_, err := leader.AppendMarker(producer.Marker{ProducerID: id, Commit: r.IntN(2) == 0}, 0)
				must(t, err)
			case 1:
				mustAppend(t, leader, inTransaction(t, id, sequences[id]))
				sequences[id]++
			default:
				mustAppend(t, leader, batchOf(t, 1+r.IntN(3), r.IntN(200), 1000+10*i, batch.Options{}))
			}
		}
		copied := o
		copied.FS = newFS(t)
		l := mustOpen(t, copied)
		f := l.Follow(9)
		for rest := stored(t, leader); len(rest) > 0; {
			n, err := f.Append(rest[:min(len(rest), r.IntN(6000))], CopyOptions{})
			must(t, err)
			rest = rest[n:]
		}
		must(t, errors.Join(leader.Flush(), l.Flush(), f.SetHighWatermark(leader.HighWatermark())))
		if l.LastStable() != leader.LastStable() {
			t.Errorf("last stable offset is %d, the leader's %d", l.LastStable(), leader.LastStable())
		}
		must(t, errors.Join(leader.Close(), l.Close()))
		want, got := filesOf(t, o.FS), filesOf(t, copied.FS)
		for name := range want {
			if got[name] != want[name] || len(got) != len(want) {
				t.Fatalf("%+v: %s differs; %d files, the leader has %d", config, name, len(got), len(want))
			}
		}
	}
}

func TestFollowerTakesOldFormats(t *testing.T) {
	m := newMagicLog(t, 1)
	defer m.l.Abandon()
	for _, k := range allKinds() {
		m.add(k)
	}
	l := mustOpen(t, options(newFS(t)))
	defer l.Abandon()
	mustFollow(t, l.Follow(9), stored(t, m.l))
	if !bytes.Equal(stored(t, l), stored(t, m.l)) || l.EndOffset() != m.l.EndOffset() {
		t.Fatal("the logs differ")
	}
}

func TestFollowerWritesOnceAndTakesGapsAndLargeBatches(t *testing.T) {
	seam := faultfs.New(newFS(t))
	o := options(seam)
	o.Config.SegmentBytes, o.Replicated = 1000, true
	l := mustOpen(t, o)
	f := l.Follow(0)
	want := leaders(t, 0, 0)
	mustFollow(t, f, want)
	seam.Record()
	mustFollow(t, f, leaders(t, 0, 3, 10, 50))
	if calls := seam.Transcript(); len(calls) != 1 {
		t.Fatalf("calls: %v", calls)
	}
	rest := slices.Concat(batchOf(t, 1, 5000, 0, batch.Options{BaseOffset: 60}), leaders(t, 0, 70, math.MaxInt32+60, 1<<40))
	mustFollow(t, f, rest)
	want = slices.Concat(want, leaders(t, 0, 3, 10, 50), rest)
	must(t, l.Flush())
	l.Abandon()
	l = mustOpen(t, o) // without a recovery point, every gap is examined
	defer l.Abandon()
	if !bytes.Equal(stored(t, l), want) {
		t.Fatalf("the log ends at %d and is not what was appended", l.EndOffset())
	}
}

func TestFollowerStopsAtABadBatch(t *testing.T) {
	flipped := func(at int) []byte {
		b := leaders(t, 1, 3)
		b[at] ^= 0x80
		return b
	}
	for name, c := range map[string]struct {
		bad  []byte
		want error
	}{
		"checksum":    {flipped(100), batch.ErrCorrupt},
		"magic":       {flipped(batch.MagicPos), batch.ErrCorrupt},
		"length":      {flipped(batch.LengthPos), batch.ErrCorrupt},
		"zeros":       {make([]byte, 100), batch.ErrCorrupt},
		"overlap":     {leaders(t, 1, 2), ErrOverlap},
		"newer epoch": {leaders(t, 2, 3), ErrNewerEpoch},
		"cut off":     {leaders(t, 1, 3)[:100], nil},
		"only a head": {leaders(t, 1, 3)[:5], nil},
	} {
		l := mustOpen(t, options(newFS(t)))
		f, good := l.Follow(1), leaders(t, 1, 0)
		if n, err := f.Append(slices.Concat(good, c.bad), CopyOptions{}); n != len(good) || !errors.Is(err, c.want) || l.EndOffset() != 3 {
			t.Errorf("%s: took %d bytes to offset %d: %v", name, n, l.EndOffset(), err)
		}
		_, err := f.Append(good, CopyOptions{})
		wantErr(t, err, ErrOverlap)
		l.Abandon()
	}
}

func TestFollowerOnAFullDisk(t *testing.T) {
	for _, path := range []string{"*.log", "*.tmp", "*.snapshot"} {
		seam := faultfs.New(newFS(t))
		o := options(seam)
		o.Config.SegmentBytes = 700
		l := mustOpen(t, o)
		f, records := l.Follow(1), leaders(t, 1, 0, 3, 6, 9, 12)
		free := seam.Add(faultfs.Rule{Kind: faultfs.Write, Path: path, Err: syscall.ENOSPC, Short: 5})
		n, err := f.Append(records, CopyOptions{})
		wantErr(t, err, ErrNoSpace)
		if got := filesOf(t, seam)[fileName(0, logExt)]; got != string(records[:n]) {
			t.Fatalf("%s: the file has %d bytes, %d were taken", path, len(got), n)
		}
		free()
		mustFollow(t, f, records[n:])
		if epoch, _ := l.LatestEpoch(); !bytes.Equal(stored(t, l), records) || epoch != 1 {
			t.Fatalf("%s: the log differs, epoch %d", path, epoch)
		}
		l.Abandon()
	}
}

// A later segment may reach the disk before the end of an earlier one. In a compacted log, that looks like compaction.
func TestReplicatedLogEndsAtAHole(t *testing.T) {
	o := options(newFS(t))
	o.Config, o.Replicated = Config{SegmentBytes: 700, Compacted: true}, true
	l := mustOpen(t, o)
	mustFollow(t, l.Follow(0), leaders(t, 0, 0, 3, 6, 9))
	l.Abandon()
	file, err := o.FS.Open(filepath.Join(testDir, fileName(0, logExt)))
	must(t, err)
	must(t, errors.Join(file.Truncate(int64(len(leaders(t, 0, 0)))), file.Close()))
	l = mustOpen(t, o)
	defer l.Abandon()
	if l.EndOffset() != 3 {
		t.Fatalf("the log ends at %d, want 3", l.EndOffset())
	}
}

func TestBatchesCorrectAnEpochCheckpointFromBeforeATruncation(t *testing.T) {
	o := options(newFS(t))
	o.Replicated = true
	l := mustOpen(t, o)
	mustFollow(t, l.Follow(6), slices.Concat(leaders(t, 1, 0), leaders(t, 4, 3)))
	l.Abandon()
	must(t, l.replaceFile(epochFile, epochList{{1, 0}, {5, 3}}.encode()))
	l = mustOpen(t, o)
	defer l.Abandon()
	if want := (epochList{{1, 0}, {4, 3}}); !slices.Equal(l.epochs(), want) {
		t.Fatalf("epochs are %v, want %v", l.epochs(), want)
	}
}

func TestTruncationNeverPutsOtherRecordsUnderASlice(t *testing.T) {
	for _, cut := range []int64{0, 3} {
		l := mustOpen(t, options(newFS(t)))
		f := l.Follow(2)
		mustFollow(t, f, leaders(t, 2, 0, 3, 6))
		slice, err := l.Fetch(FetchRequest{Offset: 6, MaxBytes: 1 << 20, Limit: ToLogEnd, MinOne: true})
		must(t, err)
		must(t, f.Truncate(cut, noCheckpoints))
		mustFollow(t, f, leaders(t, 1, cut, cut+3, cut+6))
		got := make([]byte, slice.Size)
		n, _ := slice.File.ReadAt(got, slice.Pos)
		if !bytes.HasPrefix(leaders(t, 2, 6), got[:n]) {
			t.Errorf("after a truncation to %d, the slice has other records", cut)
		}
		slice.Release()
		l.Abandon()
	}
}

func TestTruncationEndsWhereRecoveryWould(t *testing.T) {
	o := options(newFS(t))
	l := mustOpen(t, o)
	f := l.Follow(0)
	mustFollow(t, f, leaders(t, 0, 0, 10))
	wantErr(t, f.Truncate(8, func(int64) error { return syscall.ENOSPC }), syscall.ENOSPC)
	if l.EndOffset() != 13 || l.Err() != nil {
		t.Fatalf("a failed checkpoint left the end at %d: %v", l.EndOffset(), l.Err())
	}
	must(t, f.Truncate(8, func(floor int64) error { o.RecoveryPoint = floor; return nil }))
	l.Abandon()
	again := mustOpen(t, o)
	defer again.Abandon()
	if l.EndOffset() != 3 || again.EndOffset() != 3 {
		t.Fatalf("the log ends at %d, and at %d after a restart; want 3", l.EndOffset(), again.EndOffset())
	}
}

func TestTruncationDoesNotEndInAGapBetweenSegments(t *testing.T) {
	l := mustOpen(t, options(newFS(t)))
	defer l.Abandon()
	f := l.Follow(0)
	mustFollow(t, f, leaders(t, 0, 0, 1<<40))
	must(t, f.Truncate(1<<40, noCheckpoints))
	if l.EndOffset() != 3 {
		t.Fatalf("the log ends at %d, want 3", l.EndOffset())
	}
}

func TestCommittedRecordsAreSavedBeforeTruncation(t *testing.T) {
	lines, clock := &logLines{}, newClock()
	o := options(newFS(t))
	o.Config.SegmentBytes, o.Logger, o.Now = 700, lines.logger(), clock.Now
	l := mustOpen(t, o)
	defer l.Abandon()
	f := l.Follow(0)
	saved := func() (all []string) {
		for name, content := range filesOf(t, o.FS) {
			if strings.HasSuffix(name, ".truncated") {
				all = append(all, content)
			}
		}
		return all
	}
	mustFollow(t, f, leaders(t, 0, 0, 3, 6))
	must(t, errors.Join(l.Flush(), f.SetHighWatermark(6), f.Truncate(6, noCheckpoints)))
	if len(saved()) > 0 {
		t.Fatal("uncommitted records were saved")
	}
	for range 6 {
		clock.advance(1e6)
		mustFollow(t, f, leaders(t, 0, 6, 9, 12, 15, 18))
		must(t, errors.Join(l.Flush(), f.SetHighWatermark(15), f.Truncate(7, noCheckpoints)))
		wantHigh(t, l, 6)
	}
	want := slices.Repeat([]string{string(leaders(t, 0, 6, 9, 12, 15, 18))}, 4)
	if !slices.Equal(saved(), want) || !lines.has("truncating committed records") {
		t.Fatalf("%d copies, which are not the truncated batches or were not logged", len(saved()))
	}
	_, err := f.MoveStart(100)
	must(t, errors.Join(err, f.Truncate(2, noCheckpoints))) // below the log start
	if l.StartOffset() != 2 || l.EndOffset() != 2 || l.HighWatermark() != 2 || l.DurableEnd() != 2 {
		t.Fatalf("the log is [%d, %d), want it to start over at 2", l.StartOffset(), l.EndOffset())
	}
}

func TestAppendBetweenTheSyncAndTheLockOfATruncation(t *testing.T) {
	disk := newFS(t)
	seam := faultfs.New(disk)
	o := options(seam)
	o.Config.SegmentBytes = 700
	l := mustOpen(t, o)
	defer l.Abandon()
	fill(t, l, 1)
	appended := false
	seam.Observe(func(op faultfs.Op) {
		if op.Kind == faultfs.Sync && strings.HasSuffix(op.Name, logExt) && !appended {
			appended = true
			fill(t, l, 12)
		}
	})
	must(t, l.TruncateTo(21))
	o.FS = disk.CrashClone(rng(1), crashfs.LoseAll())
	after := mustOpen(t, reopened(o, l, false))
	defer after.Abandon()
	if got := readAll(t, after, 0, ToLogEnd); len(got) != 7 {
		t.Fatalf("%d batches after a power cut, want 7", len(got))
	}
	must(t, l.Flush())
}

// The index of a clean names the newest record of each key. If truncation takes that, the older ones must stay.
func TestTruncationEndsAClean(t *testing.T) {
	o := options(newFS(t))
	o.Config = Config{SegmentBytes: 700, Compacted: true}
	l := mustOpen(t, o)
	defer l.Abandon()
	fill(t, l, 10)
	must(t, l.Flush())
	batches := 0
	_, err := l.Clean(t.Context(), CleanOptions{
		Bound: 30, Index: compact.Limits{Bytes: 1 << 16, Load: 0.9},
		Pace: func(int) error {
			if batches++; batches == 10 { // nine were indexed, and the first is being filtered
				return l.TruncateTo(9)
			}
			return nil
		},
	})
	wantErr(t, err, ErrCleanAgain)
	if got := readAll(t, l, 0, ToLogEnd); len(got) != 3 {
		t.Fatalf("%d batches are left, want 3", len(got))
	}
}

func TestLastWriteIsNotTheTimeOfACopy(t *testing.T) {
	o := options(newFS(t))
	o.Replicated = true
	l := mustOpen(t, o)
	f := l.Follow(1)
	mustFollow(t, f, leaders(t, 1, 0))
	must(t, f.SetHighWatermark(3))
	if got := l.LastWrite(); got != noTime {
		t.Errorf("after catching up, the last write is at %d, but the records may be old or a backfill", got)
	}
	mustFollow(t, f, leaders(t, 1, 3))
	must(t, f.SetHighWatermark(3))
	if got, want := l.LastWrite(), o.Now().UnixMilli(); got != want {
		t.Errorf("after an uncommitted batch, the last write is at %d, want %d", got, want)
	}
	must(t, l.Close())
	l = mustOpen(t, reopened(o, l, true))
	defer l.Abandon()
	if got := l.LastWrite(); got != noTime {
		t.Errorf("after a restart, the last write is at %d, but the file may be a copy", got)
	}
}
