package log

import (
	"io"
	"testing"

	"gregor/log/vfs/faultfs"
)

func TestReadersOfOneOffsetShareTheLookup(t *testing.T) {
	o, _ := hintLog(t, true)
	seam := faultfs.New(o.FS)
	o.FS = seam
	l := mustOpen(t, o)
	defer func() { must(t, l.Close()) }()
	reads := 0
	seam.Observe(func(op faultfs.Op) {
		if op.Kind == faultfs.Read {
			reads++
		}
	})
	for offset := l.StartOffset(); offset < l.EndOffset(); offset++ {
		first, err := l.Fetch(FetchRequest{Offset: offset, MaxBytes: 1, Limit: ToLogEnd, MinOne: true})
		must(t, err)
		reads = 0
		second, err := l.Fetch(FetchRequest{Offset: offset, MaxBytes: 1, Limit: ToLogEnd, MinOne: true})
		must(t, err)
		if second.Slice != first.Slice || first.Size == 0 || first.Offset > offset || reads > 0 {
			t.Fatalf("offset %d: read %+v, then %+v with %d reads of the file", offset, first, second, reads)
		}
		first.Release()
		second.Release()
	}
}

func TestSharedLookupHeedsTheLimit(t *testing.T) {
	l := mustOpen(t, options(newFS(t)))
	defer l.Abandon()
	fill(t, l, 1)
	offset, end := l.EndOffset(), l.Size()
	fill(t, l, 1)
	slice, err := l.Fetch(FetchRequest{Offset: offset, MaxBytes: 1, Limit: ToLogEnd, MinOne: true})
	must(t, err)
	defer slice.Release()
	if at, err := slice.seg.searchForOffset(slice.File, offset, end); err != io.EOF {
		t.Errorf("found %+v below position %d: %v", at, end, err)
	}
}
