package archive

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"syscall"
	"testing"
	"time"

	"gregor/internal/testkit/seedtest"
	"gregor/log"
	"gregor/log/batch"
	"gregor/log/vfs"
	"gregor/log/vfs/crashfs"
	"gregor/log/vfs/faultfs"
)

// retain archives and deletes all segments, in the order in which the broker does it.
func retain(t *testing.T, f *Folder, src Source) {
	for start := src.Log.StartOffset(); start < src.Log.EndOffset(); start = src.Log.StartOffset() {
		s := store(t, f, src, rangesOf(t, src.Log)[0])[0]
		_, err := src.Log.Retain(t.Context(), log.Retention{Ms: -1, Bytes: 0}.Keeping(s.Next, "test"))
		must(t, err)
		must(t, src.Log.DeleteBelowStart())
	}
}

// After a power cut before any step, the archive is undamaged and reaches at least to the start of the log. The next
// run completes it.
func TestPowerCutAtEveryStep(t *testing.T) {
	for seed := range seedtest.Range(t, 1) {
		disk, r := crashfs.New(), rand.New(rand.NewPCG(seed, 2))
		observed, compression := faultfs.New(disk), []Compression{None, Zstd}[seed%2]
		src := openLog(t, observed, "/t-0", 600)
		committed := fill(t, src.Log, seed)
		folder := newFolder(t, observed, 1, compression)
		var cuts []*crashfs.FS
		observed.Observe(func(op faultfs.Op) {
			if op.Kind.Changes() {
				cuts = append(cuts, afterCut(disk), disk.CrashClone(r, crashfs.Random()))
			}
		})
		retain(t, folder, src)
		observed.Observe(nil)
		for i, cut := range append(cuts, afterCut(disk)) {
			what := fmt.Sprintf("seed %d, cut %d", seed, i)
			after, got := openLog(t, cut, "/t-0", 600), read(t, cut, everything())
			got.wantOnly(t, what, within(committed, got.Range))
			if l := after.Log; got.From != 0 || got.Next < l.StartOffset() || l.EndOffset() != src.Log.EndOffset() {
				t.Fatalf("%s: the archive has %v, the log %d-%d", what, got.Range, l.StartOffset(), l.EndOffset()-1)
			}
			if seed > 0 || i%5 == 0 {
				retain(t, newFolder(t, cut, 1, None), after)
				read(t, afterCut(cut), everything()).wantOnly(t, what+", resumed", committed)
			}
		}
	}
}

// A process that is killed before its last sync leaves a segment that looks complete.
func TestFoundSegmentIsSynced(t *testing.T) {
	disk := crashfs.New()
	faults, src := faultfs.New(disk), openLog(t, crashfs.New(), "/t-0", 1<<20)
	committed, folder := fill(t, src.Log, 1), newFolder(t, faults, 1, None)
	faults.Observe(func(op faultfs.Op) {
		if op.Kind == faultfs.Rename && strings.HasSuffix(op.To, manifestExt) {
			later := func(op faultfs.Op) bool { return op.Kind != faultfs.Rename }
			faults.Add(faultfs.Rule{Match: later, Err: syscall.EIO})
		}
	})
	if _, _, err := folder.Store(t.Context(), src, rangesOf(t, src.Log)[0]); err == nil {
		t.Fatal("the last sync did not fail")
	}
	_, written, err := newFolder(t, disk, 1, None).Store(t.Context(), src, rangesOf(t, src.Log)[0])
	if written || err != nil {
		t.Fatalf("written again: %v, error %v", written, err)
	}
	read(t, afterCut(disk), everything()).wantOnly(t, "cut", committed)
}

// Whichever call fails, Store says so and leaves no file, and the next attempt succeeds.
func TestEveryCallMayFail(t *testing.T) {
	src := openLog(t, crashfs.New(), "/t-0", 1<<20)
	committed, whole := fill(t, src.Log, 1), rangesOf(t, src.Log)[0]
	for compression, cause := range map[Compression]error{None: syscall.ENOSPC, Zstd: syscall.EIO} {
		for call := 0; ; call++ {
			disk := crashfs.New()
			faults := faultfs.New(disk)
			folder := newFolder(t, faults, 1, compression)
			faults.Record()
			faults.Add(faultfs.Rule{After: call, Times: 1, Err: cause, Short: 10})
			_, _, err := folder.Store(t.Context(), src, whole)
			if call >= len(faults.Transcript()) {
				must(t, err)
				break
			}
			what := fmt.Sprint(cause, " at ", faults.Transcript()[call])
			if left, _ := disk.List(folder.dir(src.Origin, 1)); !errors.Is(err, cause) || len(left) > 0 {
				t.Fatalf("%s: error %v, files %v", what, err, left)
			}
			store(t, folder, src, whole)
			read(t, afterCut(disk), everything()).wantOnly(t, what, committed)
		}
	}
}

// An unclean election can put other records at offsets that are archived, and a file can decay.
func TestNothingIsReplaced(t *testing.T) {
	disk := crashfs.New()
	folder := newFolder(t, disk, 1, None)
	var stored []*Segment
	for i, value := range []string{"old", "new", "new"} {
		src := openLog(t, disk, fmt.Sprint("/t-", i), 1<<20)
		var builder batch.Builder
		builder.Reset(batch.Options{})
		builder.Append(1, nil, []byte(value))
		appendBatch(t, src.Log, &builder)
		must(t, src.Log.Flush())
		if i == 2 {
			replaceFile(t, disk, stored[1].Path(), func(b []byte) []byte { return b[:9] })
		}
		stored = append(stored, store(t, folder, src, Range{0, 1})...)
	}
	found, err := Find(disk, []string{folder.Root}, "")
	must(t, errors.Join(err, stored[0].Verify(t.Context()), stored[2].Verify(t.Context())))
	if p := found.Partitions[0]; len(p.Conflicts()) != 2 || !strings.Contains(stored[2].Path(), "/broker-1.3/t-0/") {
		t.Errorf("conflicts %v, last file %s", p.Conflicts(), stored[2].Path())
	}
}

// DeleteRecords may end at any offset. What it has deleted is not in the files, not even as part of a batch.
func TestDeletedRecordsAreNotArchived(t *testing.T) {
	src := openLog(t, crashfs.New(), "/t-0", 1<<20)
	committed := fill(t, src.Log, 3)
	for start := int64(1); start < src.Log.EndOffset(); start++ {
		must(t, src.Log.MoveStart(start))
		disk, rest := crashfs.New(), Range{start, src.Log.EndOffset()}
		s := store(t, newFolder(t, disk, 1, None), src, rest)[0]
		read(t, disk, everything()).wantOnly(t, rest.String(), within(committed, rest))
		b, err := vfs.ReadFile(disk, s.Path(), 1<<20)
		if deleted := fmt.Appendf(nil, "v%d\x00", start-1); err != nil || bytes.Contains(b, deleted) {
			t.Fatalf("%q is in the archive of %v, or error %v", deleted, rest, err)
		}
	}
}

func TestOvertakenCopyIsDiscarded(t *testing.T) {
	disk := crashfs.New()
	src, folder := openLog(t, disk, "/t-0", 1<<20), newFolder(t, disk, 1, None)
	fill(t, src.Log, 1)
	src.Check = func() error { return log.ErrNotLeader }
	_, _, err := folder.Store(t.Context(), src, rangesOf(t, src.Log)[0])
	if left, _ := disk.List(folder.dir(src.Origin, 1)); !errors.Is(err, log.ErrNotLeader) || len(left) > 0 {
		t.Errorf("error %v, files %v", err, left)
	}
}

// A broker deletes only its own segments, and only those that have been in the archive for long enough.
func TestExpire(t *testing.T) {
	disk, now := crashfs.New(), time.Now()
	src := openLog(t, disk, "/t-0", 600)
	committed, ranges := fill(t, src.Log, 1), rangesOf(t, src.Log)
	own, other := newFolder(t, disk, 1, Zstd), newFolder(t, disk, 10, None)
	store(t, own, src, ranges[1:]...)
	own.Now = func() time.Time { return now.Add(-time.Hour) }
	other.Now = own.Now
	store(t, own, src, ranges[0])
	store(t, other, src, ranges[1])
	if n, err := own.Expire(t.Context(), now.Add(-time.Minute)); n != 1 || err != nil {
		t.Fatalf("%d segments expired, error %v", n, err)
	}
	read(t, disk, everything()).wantOnly(t, "one expired", within(committed, Range{ranges[1].From, 1000}))
	_, err := own.Expire(t.Context(), now.Add(time.Hour))
	must(t, err)
	read(t, disk, everything()).wantOnly(t, "all expired", within(committed, ranges[1]))
	if left, err := disk.List("/mnt/archive/t/id"); len(left) != 1 || err != nil {
		t.Errorf("folders %v, error %v", left, err)
	}
}

func TestExpireSparesOtherClusters(t *testing.T) {
	for name, c := range map[string]struct {
		writer   string
		hasTopic bool
		expired  int
	}{
		"deleted topic of this cluster": {"own", false, 1},
		"another cluster":               {"other", false, 0},
		"cluster before a restore":      {"other", true, 1},
		"no cluster id":                 {"", false, 1},
	} {
		disk := crashfs.New()
		src := openLog(t, disk, "/t-0", 600)
		fill(t, src.Log, 1)
		f := newFolder(t, disk, 1, None)
		f.Cluster = c.writer
		s := store(t, f, src, rangesOf(t, src.Log)[0])[0]
		stored, err := vfs.ReadFile(disk, s.path(manifestExt), maxManifestBytes)
		must(t, err)
		if field := fmt.Appendf(nil, `"cluster_id": %q,`, c.writer); bytes.Contains(stored, field) != (c.writer != "") {
			t.Errorf("%s: the manifest is %s", name, stored)
		}
		f.Cluster = "own"
		f.HasTopic = func(Origin) bool { return c.hasTopic }
		if n, err := f.Expire(t.Context(), time.Now().Add(time.Hour)); n != c.expired || err != nil {
			t.Errorf("%s: %d segments expired, want %d; error %v", name, n, c.expired, err)
		}
	}
}

// BenchmarkStore archives a segment of 64 MiB of text. The baseline writes and syncs as many bytes from memory.
func BenchmarkStore(b *testing.B) {
	fsys, r := vfs.OS(), rand.New(rand.NewPCG(1, 1))
	src := openLog(b, fsys, b.TempDir(), 1<<30)
	for src.Log.Size() < 64<<20 {
		var builder batch.Builder
		builder.Reset(batch.Options{})
		for range 1000 {
			value := fmt.Appendf(nil, `{"order":%d,"customer":%d,"state":"shipped"}`, r.Int(), r.IntN(1e4))
			builder.Append(1, nil, value)
		}
		appendBatch(b, src.Log, &builder)
	}
	must(b, src.Log.Flush())
	b.Run("baseline", func(b *testing.B) {
		b.SetBytes(src.Log.Size())
		for data := make([]byte, src.Log.Size()); b.Loop(); {
			file, err := fsys.Create(b.TempDir() + "/file")
			must(b, err)
			_, err = file.WriteAt(data, 0)
			must(b, errors.Join(err, file.Sync(), file.Close()))
		}
	})
	for _, compression := range []Compression{None, Zstd} {
		b.Run(string(compression), func(b *testing.B) {
			b.SetBytes(src.Log.Size())
			for b.Loop() {
				folder := &Folder{FS: fsys, Root: b.TempDir(), Compression: compression, Now: time.Now}
				s := store(b, folder, src, Range{0, src.Log.EndOffset()})[0]
				b.ReportMetric(float64(s.StoredBytes)/float64(s.Bytes), "stored/byte")
			}
		})
	}
}
