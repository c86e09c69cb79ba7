package log

import (
	"slices"
	"testing"

	"gregor/log/batch"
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

func TestContentsOfALongLogFollowItsChanges(t *testing.T) {
	o := options(newFS(t))
	o.Config.SegmentBytes = 300
	l := mustOpen(t, o)
	random := rng(1)
	grow := func(segments int) {
		for range segments {
			mustAppend(t, l, batchOf(t, 1, 100+random.IntN(100), 1, batch.Options{}))
		}
		must(t, l.Flush())
	}
	grow(3 * minEncodedSpans)
	for step := range 40 {
		switch random.IntN(3) {
		case 0:
			must(t, l.MoveStart(l.StartOffset()+random.Int64N(4)))
		case 1:
			must(t, l.DeleteBelowStart())
		case 2:
			must(t, l.TruncateTo(l.EndOffset()-random.Int64N(4)))
		}
		grow(random.IntN(4))
		got, err := decodeContents(l.Contents())
		must(t, err)
		list := *l.list.Load()
		var want []segmentSpan
		for i := list.find(l.StartOffset()); i < len(list) && list[i].base < l.EndOffset(); i++ {
			want = append(want, segmentSpan{segmentFile{list[i].base, list[i].size.Load()}, min(list.limit(i), l.EndOffset())})
		}
		if l.damage.spans.Load() == nil || !slices.Equal(got.segments, want) {
			t.Fatalf("step %d: got %v, want %v", step, got.segments, want)
		}
	}
}

func TestOnlyNewAndReplacedSegmentsAreEncodedAgain(t *testing.T) {
	list := segments{{base: 0}, {base: 1}, {base: 2}, {base: 3}}
	var spans *encodedSpans
	spans = spans.update(list[:3])
	for _, s := range list {
		s.size.Store(7) // shows which are read again
	}
	if spans = spans.update(list[1:]); spans.text != " 1 0 2 2 7 3" {
		t.Errorf("after a deletion and a roll: %q", spans.text)
	}
	if spans = spans.update(segments{list[1], {base: 2}, list[3]}); spans.text != " 1 7 2 2 0 3" {
		t.Errorf("after a replacement: %q", spans.text)
	}
}
