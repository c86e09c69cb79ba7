package reader

import (
	"testing"

	"gregor/log"
)

func TestOffsetsOfASliceAreEstimatedByItsShare(t *testing.T) {
	c := &chunk{contents: contents{length: 10_000, next: 1100}} // 100 offsets of 100 bytes each
	for _, test := range []struct {
		size int
		want int64
	}{{size: 8000, want: 80}, {size: 2000, want: 20}, {size: 999, want: 0}} {
		s := log.Slice{Pos: 2000, Size: test.size, FirstBatch: 1000}
		if got := c.EstimateOffsets(&s, 1020); got != test.want {
			t.Errorf("%d bytes have %d offsets, want %d", test.size, got, test.want)
		}
	}
}
