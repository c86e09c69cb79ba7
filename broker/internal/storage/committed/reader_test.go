package committed

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"testing"

	"go.uber.org/goleak"

	"gregor/internal/testkit/seedtest"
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

func openLog(t testing.TB, fsys vfs.FS, dir string, c log.Config) *log.Log {
	c.FlushMessages = math.MaxInt64 // so that records are readable at once
	l, err := log.Open(log.Options{FS: fsys, Dir: dir, Config: c, LogStart: -1})
	must(t, err)
	t.Cleanup(l.Abandon)
	return l
}

// build returns a batch of n records whose keys are their offsets.
func build(t testing.TB, o batch.Options, n, size int) []byte {
	var builder batch.Builder
	builder.Reset(o)
	value := make([]byte, size)
	for i := range int64(n) {
		builder.Append(o.BaseOffset+i, strconv.AppendInt(nil, o.BaseOffset+i, 10), value)
	}
	built, err := builder.Finish(nil)
	must(t, err)
	return built
}

func appendBatch(t testing.TB, l *log.Log, o batch.Options, n, size int) {
	o.BaseOffset = l.EndOffset()
	built := build(t, o, n, size)
	header, err := batch.ReadHeader(built)
	must(t, err)
	_, err = l.Append(built, header, log.AppendOptions{})
	must(t, err)
}

type seen struct {
	offset  int64
	outcome Outcome
}

// randomLog writes batches of all formats, codecs and sizes, with gaps as after compaction, and with transactions of
// which some stay open. It returns all records and the last stable offset.
func randomLog(t *testing.T, r *rand.Rand) (l *log.Log, records []seen, stable int64) {
	l = openLog(t, crashfs.New(), "/t-0", log.Config{SegmentBytes: 20_000 << r.IntN(7), Compacted: true})
	follower := l.Follow(0)
	var open [3][]int // indexes of records, by producer id
	var next int64
	for range 200 {
		next += []int64{0, 0, 0, 0, 1, 5000}[r.IntN(6)]
		n, size, id := 1+r.IntN(20), r.IntN(2000), r.IntN(len(open))
		o := batch.Options{BaseOffset: next}
		if r.IntN(8) == 0 {
			o.Codec, size = batch.Codec(1+r.IntN(3)), 10
		} else if r.IntN(60) == 0 {
			size = maxWindow / 10
		}
		var stored []byte
		switch kind := r.IntN(5); {
		case kind == 0 && open[id] != nil:
			outcome := []Outcome{Committed, Aborted}[r.IntN(2)]
			stored = batch.AppendMarker(nil, batch.Producer{ID: int64(id)}, next, 0, outcome == Committed)
			batch.Stamp(stored, next, 0)
			for _, i := range open[id] {
				records[i].outcome = outcome
			}
			open[id], n = nil, 0
			next++
		case kind == 1:
			o.Transactional, o.Producer = true, &batch.Producer{ID: int64(id)}
			stored = build(t, o, n, size)
			for i := range n {
				open[id] = append(open[id], len(records)+i)
			}
		case kind == 2:
			set, err := new(batch.Downgrader).Set(nil, build(t, batch.Options{BaseOffset: next}, n, size),
				batch.SetOptions{Magic: int8(r.IntN(2)), Codec: o.Codec})
			must(t, err)
			stored = set
		default:
			if o.Codec != batch.None {
				o.Codec = batch.Codec(1 + r.IntN(4))
			}
			stored = build(t, o, n, size)
		}
		for range n {
			records, next = append(records, seen{offset: next}), next+1
		}
		_, err := follower.Append(stored, log.CopyOptions{})
		must(t, err)
	}
	must(t, follower.SetHighWatermark(next))
	stable = next
	for _, indexes := range open {
		for _, i := range indexes {
			records[i].outcome, stable = Pending, min(stable, records[i].offset)
		}
	}
	for i, record := range records {
		if record.outcome == Committed && record.offset >= stable {
			records[i].outcome = Pending
		}
	}
	return l, records, stable
}

// batches returns the records of up to limit batches, in the order of their offsets.
func batches(t *testing.T, r *Reader, limit int) (all []seen) {
	for ; limit > 0 && r.NextBatch(); limit-- {
		var records []seen
		for record := new(batch.Record); r.NextRecord(record); {
			if string(record.Key) != fmt.Sprint(record.Offset) {
				t.Fatalf("offset %d has the key %s", record.Offset, record.Key)
			}
			records = append(records, seen{record.Offset, r.Outcome()})
		}
		if r.backward {
			all = append(records, all...)
		} else {
			all = append(all, records...)
		}
	}
	must(t, r.Err())
	return all
}

func TestBothDirectionsYieldWhatAConsumerSees(t *testing.T) {
	for seed := range seedtest.RangeShort(t, 4, 1) {
		r := rand.New(rand.NewPCG(seed, 0))
		l, records, stable := randomLog(t, r)
		var reader Reader
		for round := range 8 {
			isolation, span := Isolation(round%2), Span{0, math.MaxInt64}
			if round >= 2 {
				span.From = records[r.IntN(len(records)/2)].offset + r.Int64N(2)
				span.To = records[r.IntN(len(records))].offset + r.Int64N(3)
			}
			want := slices.DeleteFunc(slices.Clone(records), func(s seen) bool {
				hidden := isolation == ReadCommitted && (s.outcome == Aborted || s.offset >= stable)
				return hidden || s.offset < span.From || s.offset >= span.To
			})
			// Stopping after any batch and going on with the rest must make no difference.
			var forward, backward []seen
			for rest := span; rest.Len() > 0; rest = reader.Rest() {
				reader.Forward(l, rest, isolation)
				forward = append(forward, batches(t, &reader, 1+r.IntN(100))...)
			}
			for _, segment := range Segments(l, span) {
				for ; segment.Len() > 0; segment.Span = reader.Rest() {
					reader.Backward(l, segment, isolation)
					backward = append(batches(t, &reader, 1+r.IntN(100)), backward...)
				}
			}
			if !slices.Equal(forward, want) || !slices.Equal(backward, want) {
				t.Fatalf("seed %d, %v at isolation %d: got %d records forward and %d backward, want %d",
					seed, span, isolation, len(forward), len(backward), len(want))
			}
		}
	}
}

func TestTheLogStartMovesDuringARead(t *testing.T) {
	l := openLog(t, crashfs.New(), "/t-0", log.Config{})
	for range 10 {
		appendBatch(t, l, batch.Options{}, 10, 1)
	}
	var forward, backward Reader
	forward.Forward(l, Readable(l, ReadCommitted), ReadCommitted)
	backward.Backward(l, Segments(l, Readable(l, ReadCommitted))[0], ReadCommitted)
	must(t, l.AdvanceStart(55))
	if forward.NextBatch() || !errors.Is(forward.Err(), log.ErrOffsetOutOfRange) {
		t.Errorf("forward: got %v", forward.Err())
	}
	if got := batches(t, &backward, 100); len(got) != 45 || got[0].offset != 55 {
		t.Errorf("backward: got %v", got)
	}
}

func TestADamagedBatchIsAnError(t *testing.T) {
	dir := t.TempDir()
	l := openLog(t, vfs.OS(), dir, log.Config{})
	appendBatch(t, l, batch.Options{}, 3, 100)
	file, err := os.OpenFile(filepath.Join(dir, "00000000000000000000.log"), os.O_WRONLY, 0)
	must(t, err)
	_, err = file.WriteAt([]byte{1}, 100)
	must(t, errors.Join(err, file.Close()))

	var r Reader
	r.Forward(l, Readable(l, ReadCommitted), ReadCommitted)
	if r.NextBatch() || !errors.Is(r.Err(), batch.ErrCorrupt) {
		t.Errorf("got %v", r.Err())
	}
}

func TestAWrongOffsetOrLengthIsAnError(t *testing.T) {
	const count, perSegment = 9, 3
	for _, size := range []int{10, firstWindow} { // many batches in a window, or one
		dir := t.TempDir()
		stored := len(build(t, batch.Options{BaseOffset: 10}, 2, size))
		for _, bit := range []int{7, 32, 56, 57, 58, 59, 80, 88} { // of the offset, and from 64 on of the length
			for victim := range int64(count) {
				l := openLog(t, vfs.OS(), filepath.Join(dir, fmt.Sprint(bit, "-", victim)),
					log.Config{SegmentBytes: int64(perSegment * stored)})
				var base, pos int64
				for i := range int64(count) {
					before := l.Size()
					appendBatch(t, l, batch.Options{}, 2, size)
					if active := l.SegmentAt(math.MaxInt64); i == victim {
						base, pos = active.Base(), active.Size()-(l.Size()-before)
					}
				}
				path := filepath.Join(l.Dir(), fmt.Sprintf("%020d.log", base))
				content, err := os.ReadFile(path)
				must(t, err)
				content[int(pos)+bit/8] ^= 1 << (bit % 8)
				must(t, os.WriteFile(path, content, 0o644))

				var r Reader
				r.Forward(l, Readable(l, ReadCommitted), ReadCommitted)
				forward := drain(&r)
				_, reported := l.Suspect()
				var backward error
				for _, segment := range Segments(l, Readable(l, ReadCommitted)) {
					r.Backward(l, segment, ReadCommitted)
					backward = errors.Join(backward, drain(&r))
				}
				if forward == nil || backward == nil || !reported {
					t.Errorf("bit %d of batch %d, values of %d bytes: forward %v, backward %v, reported %t",
						bit, victim, size, forward, backward, reported)
				}
				l.Abandon()
			}
		}
	}
}

func drain(r *Reader) error {
	for r.NextBatch() {
	}
	return r.Err()
}

func TestWaitEndsWhenRecordsBecomeReadable(t *testing.T) {
	l := openLog(t, crashfs.New(), "/t-0", log.Config{})
	appendBatch(t, l, batch.Options{Transactional: true, Producer: &batch.Producer{ID: 1}}, 1, 1)
	Wait(t.Context(), ReadUncommitted, Position{l, 0})
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	Wait(ended, ReadCommitted, Position{l, 0})

	stable := make(chan int64)
	go func() {
		Wait(t.Context(), ReadCommitted, Position{l, 0})
		stable <- l.LastStable()
	}()
	_, err := l.AppendMarker(producer.Marker{ProducerID: 1, Commit: true}, 0)
	must(t, err)
	if got := <-stable; got != 2 {
		t.Errorf("woken at the last stable offset %d", got)
	}
}

// scanAll reads every record of l, the newest segment first.
func scanAll(r *Reader, l *log.Log) (n int) {
	var record batch.Record
	for _, segment := range Segments(l, Readable(l, ReadCommitted)) {
		for r.Backward(l, segment, ReadCommitted); r.NextBatch(); {
			for r.NextRecord(&record) {
				n++
			}
		}
	}
	return n
}

func TestAScanAllocatesNothingPerRecord(t *testing.T) {
	l := openLog(t, crashfs.New(), "/t-0", log.Config{})
	for range 500 {
		appendBatch(t, l, batch.Options{}, 20, 10)
	}
	var r Reader
	if n := testing.AllocsPerRun(2, func() { scanAll(&r, l) }); n > 100 || scanAll(&r, l) != 10_000 {
		t.Errorf("%v allocations for %d records", n, scanAll(&r, l))
	}
}

func BenchmarkScan(b *testing.B) {
	l := openLog(b, vfs.OS(), b.TempDir(), log.Config{})
	for range 10_000 {
		appendBatch(b, l, batch.Options{}, 100, 100)
	}
	b.SetBytes(l.Size())
	b.ReportAllocs()
	var r Reader
	for b.Loop() {
		if n := scanAll(&r, l); n != 1_000_000 {
			b.Fatalf("%d records: %v", n, r.Err())
		}
	}
}

// wrappingLog wraps the file of every slice anew, as a log does whose reads take turns on the disk.
type wrappingLog struct{ *log.Log }

type countedFile struct {
	vfs.File
	bytes *int64
}

func (f *countedFile) ReadAt(p []byte, pos int64) (int, error) {
	*f.bytes += int64(len(p))
	return f.File.ReadAt(p, pos)
}

func (l wrappingLog) Fetch(r log.FetchRequest) (log.Fetched, error) {
	if trim := r.Trim; trim != nil {
		r.Trim = func(s log.Slice) (int, bool, error) {
			s.File = &countedFile{s.File, new(int64)}
			return trim(s)
		}
	}
	return l.Log.Fetch(r)
}

type countingFS struct {
	vfs.FS
	bytes int64
}

// Create is enough, because the active segment is read through the file that it was created with.
func (fsys *countingFS) Create(name string) (vfs.File, error) {
	file, err := fsys.FS.Create(name)
	return &countedFile{file, &fsys.bytes}, err
}

func TestSmallBatchesAreReadBackwardAboutOnce(t *testing.T) {
	const count = 20_000
	fsys := &countingFS{FS: crashfs.New()}
	l := openLog(t, fsys, "/t-0", log.Config{SegmentBytes: 1 << 30, IndexIntervalBytes: 4096})
	for range count {
		appendBatch(t, l, batch.Options{}, 1, 100)
	}
	fsys.bytes = 0
	var r Reader
	r.Backward(wrappingLog{l}, Segment{Span{0, count}}, ReadCommitted)
	if got := len(batches(t, &r, math.MaxInt)); got != count {
		t.Fatalf("got %d records, want %d", got, count)
	}
	if fsys.bytes < l.Size() || fsys.bytes > 2*l.Size() {
		t.Errorf("%d bytes were read of a log of %d", fsys.bytes, l.Size())
	}
}

func TestCompactedBatchesAreReadAboutOnce(t *testing.T) {
	const count = 20_000
	fsys := &countingFS{FS: crashfs.New()}
	l := openLog(t, fsys, "/t-0", log.Config{SegmentBytes: 1 << 30, IndexIntervalBytes: 4096, Compacted: true})
	follower, random := l.Follow(0), rand.New(rand.NewPCG(1, 1))
	for i := range count {
		gap := random.Int64N(int64(1 + (count-i)/100)) // compaction leaves fewer of the old records
		_, err := follower.Append(build(t, batch.Options{BaseOffset: l.EndOffset() + gap}, 1, 100), log.CopyOptions{})
		must(t, err)
	}
	must(t, follower.SetHighWatermark(l.EndOffset()))
	var r Reader
	all := Readable(l, ReadCommitted)
	for direction, start := range map[string]func(){
		"forward":  func() { r.Forward(wrappingLog{l}, all, ReadCommitted) },
		"backward": func() { r.Backward(wrappingLog{l}, Segment{all}, ReadCommitted) },
	} {
		fsys.bytes = 0
		start()
		if got := len(batches(t, &r, math.MaxInt)); got != count || fsys.bytes > 3*l.Size() {
			t.Errorf("%s: %d records and %d bytes were read of a log of %d", direction, got, fsys.bytes, l.Size())
		}
	}
}
