package segments

import (
	"errors"
	"iter"
	"slices"
	"sort"

	"gregor/log"
)

// ErrLoading means that this broker does not know the remote segments of a partition yet.
var ErrLoading = errors.New("the list of remote segments is still loading")

// NoEpoch is the leader epoch of records that were written without one.
const NoEpoch = -1

// Lineage is the history of one replica's log.
type Lineage struct {
	Epochs []log.EpochStart
	End    int64 // the log end offset
}

// EpochAt returns the leader epoch of an offset, or NoEpoch.
func (l Lineage) EpochAt(offset int64) int32 {
	if n := l.upTo(offset); n > 0 {
		return l.Epochs[n-1].Epoch
	}
	return NoEpoch
}

// upTo counts the epochs that start at or below offset.
func (l Lineage) upTo(offset int64) int {
	return sort.Search(len(l.Epochs), func(i int) bool { return l.Epochs[i].Start > offset })
}

// Between returns the epochs of the offsets from first to last.
func (l Lineage) Between(first, last int64) []log.EpochStart {
	return append([]log.EpochStart{{Epoch: l.EpochAt(first), Start: first}}, l.Epochs[l.upTo(first):l.upTo(last)]...)
}

// Has reports whether all records of s belong to this history. Two logs that have the same epoch at an offset agree up
// to there, so the last offset decides. Below the first known epoch, any segment counts that is not newer than that.
func (l Lineage) Has(s Segment) bool {
	if s.End >= l.End {
		return false
	}
	if epoch := l.EpochAt(s.End); epoch != NoEpoch {
		return epoch == s.lastEpoch
	}
	return len(l.Epochs) == 0 || s.lastEpoch <= l.Epochs[0].Epoch
}

// View is the finished segments that belong to a replica's history. They may overlap, and may begin below the log start.
type View struct {
	*Set
	Lineage Lineage
}

// Find returns a segment that holds offset. If no whole one does, it may return a clipped one: after an unclean
// election, a segment that reaches into the lost history can be the only copy of the records before it.
func (v View) Find(offset int64) (Segment, bool) {
	if s, ok := v.find(offset, v.Lineage.Has); ok {
		return s, true
	}
	epoch := v.Lineage.EpochAt(offset)
	s, ok := v.FindInEpoch(epoch, offset)
	if !ok || offset >= v.Lineage.End || epoch == NoEpoch {
		return Segment{}, false
	}
	shared := sort.Search(int(min(s.End+1, v.Lineage.End)-offset), func(i int) bool {
		return s.EpochAt(offset+int64(i)) != v.Lineage.EpochAt(offset+int64(i))
	})
	s.End, s.Clipped = offset+int64(shared)-1, true
	return s, true
}

// FindInEpoch returns a finished segment that holds offset under a leader epoch, for a replica without a history.
func (s *Set) FindInEpoch(epoch int32, offset int64) (Segment, bool) {
	return s.find(offset, func(found Segment) bool { return found.EpochAt(offset) == epoch })
}

func (s *Set) find(offset int64, accept func(Segment) bool) (Segment, bool) {
	for _, found := range s.endingFrom(offset) {
		if found.End-s.widest > offset {
			break
		}
		if found.Start <= offset && accept(found) {
			return found, true
		}
	}
	return Segment{}, false
}

func (s *Set) endingFrom(offset int64) []Segment {
	i, _ := search(s.Finished, position{End: offset})
	return s.Finished[i:]
}

// From yields the segments from offset on, each of which continues where the one before ends. It skips missing offsets.
func (v View) From(offset int64) iter.Seq[Segment] {
	return func(yield func(Segment) bool) {
		for s, ok := v.next(offset); ok && yield(s); {
			s, ok = v.next(s.End + 1)
		}
	}
}

func (v View) next(offset int64) (Segment, bool) {
	if s, ok := v.Find(offset); ok {
		return s, true
	}
	rest := v.endingFrom(offset)
	if i := slices.IndexFunc(rest, v.Lineage.Has); i >= 0 {
		return rest[i], true
	}
	return Segment{}, false
}

// Highest returns the highest offset that is copied, or -1.
func (v View) Highest() int64 {
	for i := len(v.Finished) - 1; i >= 0; i-- {
		if v.Lineage.Has(v.Finished[i]) {
			return v.Finished[i].End
		}
	}
	return -1
}

// FirstMissing returns the first offset at or above from that no whole segment holds.
func (v View) FirstMissing(from int64) int64 {
	for s, ok := v.find(from, v.Lineage.Has); ok; s, ok = v.find(from, v.Lineage.Has) {
		from = s.End + 1
	}
	return from
}
