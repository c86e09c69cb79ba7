package skipped

import (
	"math"
	"slices"
	"testing"
)

func TestSkipsAgreeWithAListOfTheRecords(t *testing.T) {
	skips, records := Ranges{{0, 2}, {4, 9}, {10, 13}}, []int64{2, 3, 9, 13, 14}
	for from := range int64(15) {
		i, _ := slices.BinarySearch(records, from)
		if got := skips.Next(from); got != records[i] {
			t.Errorf("Next(%d) = %d, want %d", from, got, records[i])
		}
		for j, record := range records {
			n := int64(j - i)
			if got := skips.Count(from, record); got != max(n, 0) {
				t.Errorf("Count(%d, %d) = %d, want %d", from, record, got, max(n, 0))
			}
			if got := skips.Move(from, n); skips.Next(got) != record {
				t.Errorf("Move(%d, %d) = %d, want the position of %d", from, n, got, record)
			}
		}
	}
	if skips.Move(3, math.MaxInt64) != math.MaxInt64 || skips.Move(14, math.MinInt64) >= 0 {
		t.Error("Move overflows")
	}
}

func TestFinishedLeavesOutTheRangesThatWerePassed(t *testing.T) {
	skips := Ranges{{0, MinOffsets}, {MinOffsets + 5, 3*MinOffsets + 5}, {3*MinOffsets + 9, 4*MinOffsets + 9}}
	for _, passed := range []int64{0, 2 * MinOffsets, 3 * MinOffsets} {
		if got := skips.Finished(MinOffsets, passed+2); got != 2 {
			t.Errorf("after %d skipped offsets, %d records are finished, want 2", passed, got)
		}
	}
}

func TestDecodeSkips(t *testing.T) {
	valid := Ranges{{1, 5}, {7, 1 << 40}}
	if got := Decode(valid.Encode()); !slices.Equal(got, valid) {
		t.Errorf("got %v, want %v", got, valid)
	}
	for _, invalid := range []Ranges{{{-1, 5}}, {{5, 1}}, {{1, 5}, {4, 9}}} {
		if got := Decode(invalid.Encode()); got != nil {
			t.Errorf("accepted %v", got)
		}
	}
}
