package extents

import (
	"slices"
	"sort"

	"gregor/internal/invariants"
)

const (
	// mergedBytes is the size from which an extent is not merged with others any more.
	mergedBytes = 16 << 20
	// maxSmall is how many smaller extents may follow each other.
	maxSmall = 64
)

// List has extents of one log in the order of their offsets. Lists share memory, so their elements never change.
type List []Extent

// Bytes returns the size of the batches.
func (l List) Bytes() (total int64) {
	for i := range l {
		total += int64(l[i].Size)
	}
	return total
}

// Span returns the offsets of a list that is not empty.
func (l List) Span() Span { return Span{l[0].From, l[len(l)-1].To} }

// endingBy counts the extents that end at or below an offset.
func (l List) endingBy(offset int64) int {
	return sort.Search(len(l), func(i int) bool { return l[i].To > offset })
}

// Within returns the extents whose last offset is in a span.
func (l List) Within(s Span) List {
	l = l[l.endingBy(s.From):]
	if n := l.endingBy(s.To); n < len(l) {
		return slices.Clip(l[:n])
	}
	return l
}

// With returns a list in which newer extents replace those that they overlap. Like append, it may use the capacity of l.
func (l List) With(newer List) List {
	if len(l) == 0 || len(newer) == 0 || newer[0].From >= l.Span().To {
		return append(l, newer...)
	}
	var merged List
	for _, e := range newer {
		merged = append(merged, l[:l.endingBy(e.From)]...)
		merged = append(merged, e)
		for len(l) > 0 && l[0].From < e.To {
			l = l[1:]
		}
	}
	return append(merged, l...)
}

// Without returns the extents that older does not have.
func (l List) Without(older List) (added List) {
	for _, e := range l {
		for len(older) > 0 && older[0].To < e.To {
			older = older[1:]
		}
		if len(older) == 0 || older[0] != e {
			added = append(added, e)
		}
	}
	return added
}

// Covers reports whether the extents follow each other without a gap, and have the offsets of a span.
func (l List) Covers(s Span) bool {
	next := s.From
	for i := range l {
		if l[i].From > next || i > 0 && l[i].From < next {
			return false
		}
		next = l[i].To
	}
	return next == s.To
}

// NextMerge returns neighbouring extents that are worth storing again as one, if there are any.
func (l List) NextMerge() List {
	first, bytes := 0, int64(0)
	for i, e := range l {
		bytes += int64(e.Size)
		switch {
		case int64(e.Size) >= mergedSize():
			first, bytes = i+1, 0
		case bytes >= mergedSize():
			return l[first : i+1]
		}
	}
	if len(l)-first < maxSmall {
		return nil
	}
	// An extent that is large beside the rest waits, or a slow log would be uploaded again and again.
	for first < len(l)-2 && int64(l[first].Size) > bytes/8 {
		bytes -= int64(l[first].Size)
		first++
	}
	return l[first:]
}

// NextRun is NextMatching, continued with the matches that follow directly, up to about a size.
func (l List) NextRun(match func(Extent) bool, size int64) List {
	run := l.NextMatching(match)
	if run == nil {
		return nil
	}
	first, end := l.endingBy(run[0].From), l.endingBy(run.Span().To)
	for bytes := run.Bytes(); end < len(l) && bytes < size && match(l[end]); end++ {
		bytes += int64(l[end].Size)
	}
	return l[first:end]
}

// NextMatching returns the first extent that matches, and with it further matches that would fit in the same extent.
func (l List) NextMatching(match func(Extent) bool) List {
	first := slices.IndexFunc(l, match)
	if first < 0 {
		return nil
	}
	last, bytes := first, int64(0)
	for i := first; i < len(l) && bytes < mergedSize(); i++ {
		bytes += int64(l[i].Size)
		if match(l[i]) {
			last = i
		}
	}
	return l[first : last+1]
}

func mergedSize() int64 { return invariants.Threshold[int64]("backup-merge", mergedBytes, 8<<10) }
