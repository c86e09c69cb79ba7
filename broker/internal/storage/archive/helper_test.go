package archive

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"go.uber.org/goleak"

	"gregor/log"
	"gregor/log/batch"
	"gregor/log/producer"
	"gregor/log/vfs"
	"gregor/log/vfs/crashfs"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// afterCut returns the disk with only what was synced.
func afterCut(disk *crashfs.FS) *crashfs.FS {
	return disk.CrashClone(rand.New(rand.NewPCG(1, 1)), crashfs.LoseAll())
}

func everything() Range { return Range{0, math.MaxInt64} }

func newFolder(t testing.TB, fsys vfs.FS, broker int32, c Compression) *Folder {
	f := &Folder{FS: fsys, Root: "/mnt/archive", Broker: broker, Compression: c, Now: time.Now}
	must(t, f.Create())
	return f
}

func openLog(t testing.TB, fsys vfs.FS, dir string, segmentBytes int64) Source {
	config := log.Config{SegmentBytes: segmentBytes, SegmentMs: math.MaxInt64}
	l, err := log.Open(log.Options{FS: fsys, Dir: dir, LogStart: -1, Config: config})
	must(t, err)
	must(t, l.Flush()) // what was recovered counts as committed once it is synced
	t.Cleanup(l.Abandon)
	return Source{Origin: Origin{Topic: "t", TopicID: "id", Partitions: 1}, Log: l, Check: func() error { return nil }}
}

// fill writes plain batches, and transactions that overlap each other and the ends of segments. It returns the
// offsets that a read_committed consumer gets. The value of a record is its offset.
func fill(t testing.TB, l *log.Log, seed uint64) (committed []int64) {
	r := rand.New(rand.NewPCG(seed, 1))
	var open [3][]int64 // by producer id; 0 stands for none
	var sequence [3]int32
	end := func(id int, commit bool) {
		if id > 0 && open[id] != nil {
			_, err := l.AppendMarker(producer.Marker{ProducerID: int64(id), Commit: commit}, 0)
			must(t, err)
		}
		if commit {
			committed = append(committed, open[id]...)
		}
		open[id] = nil
	}
	for range 14 {
		id, options := r.IntN(3), batch.Options{Codec: batch.Codec(r.IntN(2)) * batch.Snappy}
		if id > 0 {
			options.Producer, options.Transactional = &batch.Producer{ID: int64(id), Sequence: sequence[id]}, true
		}
		var builder batch.Builder
		builder.Reset(options)
		for i := range 1 + r.Int64N(3) {
			builder.Append(1, nil, fmt.Append(nil, "v", l.EndOffset()+i))
			open[id], sequence[id] = append(open[id], l.EndOffset()+i), sequence[id]+1
		}
		appendBatch(t, l, &builder)
		if id == 0 || r.IntN(3) == 0 {
			end(id, id == 0 || r.IntN(2) == 0)
		}
	}
	end(1, false)
	end(2, true)
	must(t, l.Flush())
	slices.Sort(committed)
	return committed
}

func appendBatch(t testing.TB, l *log.Log, builder *batch.Builder) {
	b, err := builder.Finish(nil)
	must(t, err)
	h, err := batch.ReadHeader(b)
	must(t, err)
	_, err = l.Append(b, h, log.AppendOptions{})
	must(t, err)
}

func rangesOf(t testing.TB, l *log.Log) (ranges []Range) {
	f, err := l.Forecast(t.Context(), log.Forever())
	must(t, err)
	for _, s := range f.Segments {
		if s.Bytes > 0 {
			ranges = append(ranges, Range{s.Base, s.Next})
		}
	}
	return ranges
}

func store(t testing.TB, f *Folder, src Source, ranges ...Range) (stored []*Segment) {
	t.Helper()
	for _, r := range ranges {
		s, _, err := f.Store(t.Context(), src, r)
		must(t, err)
		stored = append(stored, s)
	}
	return stored
}

// reading is what a reader of the one partition in an archive gets.
type reading struct {
	Range
	committed []int64
	gaps      []Range
	problems  []error
}

func read(t testing.TB, fsys vfs.FS, r Range) reading {
	t.Helper()
	found, err := Find(fsys, []string{"/mnt/archive"}, "t")
	must(t, err)
	got := reading{problems: found.Problems}
	for _, p := range found.Partitions {
		got.Range = p.Range()
		must(t, p.Read(t.Context(), r, Visitor{
			Batch:   func(b *Batch) error { return got.add(b, r.Next) },
			Problem: func(err error) error { got.problems = append(got.problems, err); return nil },
			Gap:     func(gap Range) error { got.gaps = append(got.gaps, gap); return nil },
		}))
	}
	return got
}

func (r *reading) add(b *Batch, end int64) error {
	var reader batch.Reader
	err := reader.Reset(b.Data, 0)
	for record := new(batch.Record); err == nil && !b.Marker && !b.Aborted && reader.Next(record); {
		if record.Offset >= b.From && record.Offset < end {
			r.committed = append(r.committed, record.Offset)
		}
	}
	return err
}

func within(offsets []int64, r Range) []int64 {
	return slices.DeleteFunc(slices.Clone(offsets), func(n int64) bool { return n < r.From || n >= r.Next })
}

func (r reading) wantOnly(t testing.TB, what string, committed []int64) {
	t.Helper()
	if !slices.Equal(r.committed, committed) || r.gaps != nil || r.problems != nil {
		t.Fatalf("%s: read %v, want %v; gaps %v, problems %v", what, r.committed, committed, r.gaps, r.problems)
	}
}

func replaceFile(t testing.TB, fsys vfs.FS, name string, change func([]byte) []byte) {
	b, err := vfs.ReadFile(fsys, name, math.MaxInt32)
	must(t, err)
	must(t, fsys.Remove(name))
	if b = change(b); b != nil {
		file, err := fsys.Create(name)
		must(t, err)
		_, err = file.WriteAt(b, 0)
		must(t, err)
		must(t, file.Close())
	}
}
