package log

import (
	"slices"
	"testing"
)

func TestStoredContents(t *testing.T) {
	const stored = "2 9 77 5 300 9;2 5 1000 4;0;1;3 2;"
	c, err := decodeContents(stored)
	if err != nil || c.start != 2 || c.end != 9 || c.segments[0] != (segmentSpan{segmentFile{5, 300}, 9}) ||
		c.tier.open.first[1000] != 4 || c.encode() != stored {
		t.Errorf("got %+v (%v)", c, err)
	}
}

func TestStoredLosses(t *testing.T) {
	const stored = "3 7 2 500 \"it is gone\"\na705271a\n"
	if got := decodeLosses(stored); !slices.Equal(got, []Loss{{3, 7, "it is gone", false, segmentFile{2, 500}}}) {
		t.Errorf("got %v", got)
	}
	for _, damaged := range []string{"", stored[:9], "4" + stored[1:]} {
		if got := decodeLosses(damaged); len(got) != 1 || got[0].To != UnknownEnd {
			t.Errorf("%q gives %v", damaged, got)
		}
	}
}
