package log

import (
	"math"
	"slices"
	"sync/atomic"
	"testing"

	"gregor/log/batch"
	"gregor/log/vfs/faultfs"
)

func TestHeadersDescribeEveryEntry(t *testing.T) {
	l := mustOpen(t, options(newFS(t)))
	defer l.Close()
	var want []EntryHeader
	var pos int64
	for _, size := range []int{10, 10, 3 * blockBytes, 10, blockBytes, blockBytes, blockBytes / 3, 10} {
		b := batchOf(t, 2, size, 1000, batch.Options{})
		mustAppend(t, l, b)
		entry, err := batch.ReadEntry(b)
		must(t, err)
		want = append(want, EntryHeader{Entry: entry, Pos: pos, TransactionalProducer: -1})
		pos += int64(len(b))
	}
	for skip := range len(want) + 1 {
		slice, err := l.Fetch(FetchRequest{
			Offset: int64(2 * skip), MaxBytes: math.MaxInt, Limit: ToLogEnd, MinOne: true,
		})
		must(t, err)
		var got []EntryHeader
		for h, err := range slice.Headers() {
			must(t, err)
			got = append(got, h)
		}
		slice.Release()
		if !slices.Equal(got, want[skip:]) {
			t.Errorf("from batch %d:\n got %+v\nwant %+v", skip, got, want[skip:])
		}
	}
}

func TestReadContinuesWhereHeadersStopped(t *testing.T) {
	seam := faultfs.New(newFS(t))
	o := options(seam)
	o.Config.SegmentBytes = 1 << 20
	l := mustOpen(t, o)
	defer l.Abandon()
	for range 12 {
		mustAppend(t, l, batchOf(t, 2, blockBytes, 1, batch.Options{}))
	}
	var reads atomic.Int64
	seam.Observe(func(op faultfs.Op) {
		if op.Kind == faultfs.Read {
			reads.Add(1)
		}
	})
	for offset, pos := int64(0), int64(0); offset < l.EndOffset(); {
		reads.Store(0)
		slice, err := l.Fetch(FetchRequest{Offset: offset, MaxBytes: math.MaxInt, Limit: ToLogEnd, MinOne: true})
		must(t, err)
		if n := reads.Load(); offset > 0 && n > 0 || slice.Offset != offset || slice.Pos != pos {
			t.Fatalf("offset %d at position %d: read %+v with %d reads of the file", offset, pos, slice, n)
		}
		for h, err := range slice.Headers() {
			must(t, err)
			if offset >= slice.Offset+6 {
				break
			}
			offset, pos = h.LastOffset+1, h.Pos+int64(h.Size)
		}
		slice.Release()
	}
}
