package log

import (
	"encoding/binary"
	"errors"
	"io"
	"math"
	"testing"
	"time"

	"gregor/internal/testkit/shorttest"
	"gregor/log/batch"
	"gregor/log/vfs"
	"gregor/log/vfs/faultfs"
)

// The log of inheritedLog has batches of three records, in a sealed segment and in a large active one.
const inheritedBatches, inheritedPerSegment = 110, 60

// inheritedLog returns the options that open a closed log, and the size of its batches.
func inheritedLog(t *testing.T) (Options, int) {
	o, size := options(newFS(t)), len(batchOf(t, 3, 500, 1000, batch.Options{}))
	o.Config.SegmentBytes = inheritedPerSegment * int64(size)
	l := mustOpen(t, o)
	for i := range int64(inheritedBatches) {
		mustAppend(t, l, batchOf(t, 3, 500, 1000+i*10, batch.Options{}))
	}
	must(t, l.Close())
	return reopened(o, l, true), size
}

// consumeInOrder returns the offset at which reading ends or fails.
func consumeInOrder(t *testing.T, l *Log, offset int64, maxBytes int) (int64, error) {
	for offset < l.EndOffset() {
		s, err := l.Fetch(FetchRequest{Offset: offset, MaxBytes: maxBytes, Limit: ToLogEnd, MinOne: true})
		if err != nil {
			return offset, err
		}
		if s.Size == 0 {
			return offset, io.EOF
		}
		for h, err := range s.Headers() {
			if err != nil {
				s.Release()
				return offset, err
			}
			if due := s.seg.base + h.Pos/int64(h.Size)*3; h.BaseOffset != offset || offset != due {
				t.Fatalf("asked for offset %d, got the batch of %d as %d", offset, due, h.BaseOffset)
			}
			offset = h.LastOffset + 1
		}
		s.Release()
	}
	return offset, nil
}

func TestReadEndsBeforeAWrongOffset(t *testing.T) {
	for _, n := range []int64{0, 1, 9, 10, 11, 58, 59, 60, 70} {
		for _, bit := range shorttest.Sample([]int{0, 1, 2, 3, 4, 5, 7, 40, 63}) {
			o, size := inheritedLog(t)
			file, err := o.FS.Open(testDir + "/" + fileName(n/inheritedPerSegment*inheritedPerSegment*3, logExt))
			must(t, err)
			_, err = file.WriteAt(binary.BigEndian.AppendUint64(nil, uint64(3*n)^1<<bit), n%inheritedPerSegment*int64(size))
			must(t, errors.Join(err, file.Close()))
			l := mustOpen(t, o)
			for _, maxBytes := range []int{math.MaxInt, 1, 4 * size, 1 << 20} {
				if _, err := consumeInOrder(t, l, 3*(n+5), maxBytes); err != nil {
					t.Errorf("batch %d, bit %d: reading behind the damage: %v", n, bit, err)
				}
				end, err := consumeInOrder(t, l, 0, maxBytes)
				// A segment whose last batches cannot be indexed is refused as a whole.
				refused := end == 0 && !(*l.list.Load())[0].loaded.Load()
				if err != nil && (end != 3*n && !refused || scrubSuspect(l) == nil) {
					t.Errorf("batch %d, bit %d, %d bytes: reading ends at offset %d: %v", n, bit, maxBytes, end, err)
				}
			}
			l.Abandon()
		}
	}
}

func TestOffsetsAreCheckedOnce(t *testing.T) {
	o, size := inheritedLog(t)
	faults := faultfs.New(o.FS)
	o.FS = faults
	l := mustOpen(t, o)
	defer l.Abandon()
	read := func() {
		s, err := l.Fetch(FetchRequest{Offset: 30, MaxBytes: 1 << 20, Limit: ToLogEnd, MinOne: true})
		must(t, err)
		s.Release()
	}
	_, err := consumeInOrder(t, l, 0, 4*size)
	must(t, err)
	read()
	faults.Observe(func(op faultfs.Op) { t.Errorf("a repeated read uses the disk: %+v", op) })
	defer faults.Observe(nil)
	read()
}

func TestCompactionStopsAtAWrongOffset(t *testing.T) {
	m := newCleanModel(t, 1)
	defer m.l.Abandon()
	for len(*m.l.list.Load()) < 4 {
		m.append()
	}
	m.endAll()
	must(t, m.l.Flush())
	m.point = m.l.RecoveryPoint()
	file, err := m.mem.Open(testDir + "/" + fileName(0, logExt))
	must(t, err)
	_, err = file.WriteAt([]byte{0x10}, 6)
	must(t, errors.Join(err, file.Close()))
	if _, err := m.l.Clean(t.Context(), m.options()); !errors.Is(err, batch.ErrCorrupt) || scrubSuspect(m.l) == nil {
		t.Fatalf("the damage is not reported: %v", err)
	}
}

func TestOnlyTheOffsetsThatScrubNamesAreUnreadable(t *testing.T) {
	for _, n := range shorttest.Sample([]int64{0, 10, 11, 58, 59}) {
		for _, pos := range shorttest.Sample([]int64{2, 7, 8, 10, 11, batch.MagicPos}) {
			for _, clean := range []bool{true, false} {
				o, size := inheritedLog(t)
				data, err := vfs.ReadFile(o.FS, testDir+"/"+fileName(0, logExt), 1<<20)
				must(t, err)
				data[n*int64(size)+pos] ^= 0x10
				must(t, writeFile(o.FS, testDir+"/"+fileName(0, logExt), data))
				o.Clean = clean
				l := mustOpen(t, o)
				found, err := l.Scrub(SegmentID{(*l.list.Load())[0]}, ScrubOptions{Cached: true})
				must(t, err)
				d := found.Damage[0]
				for offset := range l.EndOffset() {
					err := l.Verify(offset, 1)
					if named := d.First <= offset && offset < d.Next; named != (err != nil) {
						t.Fatalf("batch %d, byte %d: [%d, %d) is named, offset %d: %v", n, pos, d.First, d.Next, offset, err)
					}
				}
				l.Abandon()
			}
		}
	}
}

// A page that leaves the cache comes back from the disk, whoever has written or checked it.
func TestOffsetsAreCheckedAgainAfterAWhile(t *testing.T) {
	const batches = 6
	for _, n := range []int64{0, 3, batches - 1} {
		o, size := options(newFS(t)), len(batchOf(t, 3, 50, 1000, batch.Options{}))
		l := mustOpen(t, o)
		for range batches {
			mustAppend(t, l, batchOf(t, 3, 50, 1000, batch.Options{}))
		}
		for range 2 {
			_, err := consumeInOrder(t, l, 0, 1<<20)
			must(t, err)
			l.opened = l.opened.Add(-time.Hour)
		}
		file, err := o.FS.Open(testDir + "/" + fileName(0, logExt))
		must(t, err)
		_, err = file.WriteAt([]byte{1}, n*int64(size)+3)
		must(t, errors.Join(err, file.Close()))
		if end, err := consumeInOrder(t, l, 0, 1<<20); end != 3*n || !errors.Is(err, batch.ErrCorrupt) {
			t.Errorf("batch %d has a wrong offset, and reading ends at offset %d: %v", n, end, err)
		}
		l.Abandon()
	}
}

func TestCheckOfOffsetsDoesNotAllocate(t *testing.T) {
	l := mustOpen(t, options(newFS(t)))
	defer l.Abandon()
	for range 20 {
		mustAppend(t, l, batchOf(t, 3, 50, 1000, batch.Options{}))
	}
	allocations := func(age time.Duration) float64 {
		return testing.AllocsPerRun(100, func() {
			l.opened = l.opened.Add(-age)
			s, err := l.Fetch(FetchRequest{Offset: 9, MaxBytes: 1 << 20, Limit: ToLogEnd, MinOne: true})
			must(t, err)
			s.Release()
		})
	}
	if trusted, checked := allocations(0), allocations(time.Hour); checked > trusted {
		t.Errorf("a read allocates %v times with the check, and %v times without", checked, trusted)
	}
}
