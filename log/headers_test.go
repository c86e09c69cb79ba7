package log

import (
	"math"
	"slices"
	"testing"

	"gregor/log/batch"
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
		slice, err := l.Read(int64(2*skip), math.MaxInt, ToLogEnd, true)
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
