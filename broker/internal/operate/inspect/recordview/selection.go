package recordview

import (
	"math"
	"slices"

	"gregor/internal/protocol"
)

// bestRank comes before the rank of every record.
const bestRank = math.MinInt64

// ranked is a record with its place in the order of reading: a lower rank comes first.
type ranked struct {
	protocol.Record
	Rank int64
}

// selection merges the records of partitions by time, and keeps as many as fit into a page. What it keeps of a
// partition is always the beginning of what was read from it, so one position describes the rest.
type selection struct {
	backward, latest bool
	maxRecords       int
	maxBytes         int

	records []ranked
	size    int    // of records
	cutoff  *int64 // the rank from which no further record fits
	dropped Cursor // the position before the first record that was dropped
}

func newSelection(in stepRequest) selection {
	return selection{backward: in.Backward, latest: in.Latest, maxRecords: in.limit(), maxBytes: in.Bytes}
}

// rank returns the rank of a record that follows one of its partition with the rank previous. Producers choose
// timestamps freely, so a record never ranks before its predecessor.
func (s *selection) rank(timestamp, previous int64) int64 {
	if s.backward {
		return max(math.MaxInt64-max(timestamp, 0), previous)
	}
	return max(timestamp, previous)
}

func (s *selection) full() bool { return s.cutoff != nil }

func (s *selection) admits(rank int64) bool { return s.cutoff == nil || rank < *s.cutoff }

// precedes reports whether a record with this rank would come after all that are selected.
func (s *selection) precedes(rank int64) bool { return len(s.records) == 0 || s.last().Rank <= rank }

// add merges records, which are sorted by rank and follow those of their partitions that were added before.
func (s *selection) add(records []ranked) {
	if len(records) == 0 {
		return
	}
	old := len(s.records)
	if needed := old + len(records); needed > max(cap(s.records), MaxRecords) {
		// So many matches are likely to fill the step, and growing by stages would allocate as much again.
		s.records = slices.Grow(s.records, max(s.maxRecords, needed)-old)
	}
	s.records = grow(s.records, len(records))[:old+len(records)]
	for i := len(records) - 1; i >= 0; i-- {
		for ; old > 0 && s.records[old-1].Rank > records[i].Rank; old-- {
			s.records[old+i] = s.records[old-1]
		}
		s.records[old+i] = records[i]
	}
	s.trim(records)
}

// take is add for records that the caller no longer needs, which spares the copy if they are the first.
func (s *selection) take(records []ranked) {
	if len(s.records) > 0 {
		s.add(records)
		return
	}
	s.records = records
	s.trim(records)
}

// trim counts the records that were added, and drops what does not fit any more.
func (s *selection) trim(added []ranked) {
	for i := range added {
		s.size += recordSize(&added[i].Record)
	}
	if s.full() { // the room that is left must not go to a record which ranks after a dropped one
		s.dropAfter(*s.cutoff)
	}
	for len(s.records) > 1 && (len(s.records) > s.maxRecords || s.size > s.maxBytes) {
		s.cutoff = new(s.last().Rank)
		s.dropLast()
	}
	if len(s.records) == s.maxRecords {
		s.cutoff = new(s.last().Rank)
	}
}

// grow makes room for n more records. It doubles the slice, where append would copy a long one five times over.
func grow(records []ranked, n int) []ranked {
	if len(records)+n <= cap(records) {
		return records
	}
	return slices.Grow(records, max(n, len(records)))
}

func (s *selection) last() *ranked { return &s.records[len(s.records)-1] }

// dropAfter leaves the records that rank after frontier to a later step.
func (s *selection) dropAfter(frontier int64) {
	for len(s.records) > 0 && s.last().Rank > frontier {
		s.dropLast()
	}
}

func (s *selection) dropLast() {
	r := s.last()
	if s.dropped == nil {
		s.dropped = Cursor{}
	}
	s.dropped[r.Partition] = r.Offset
	if s.backward {
		s.dropped[r.Partition]++
	}
	s.size -= recordSize(&r.Record)
	s.records = slices.Delete(s.records, len(s.records)-1, len(s.records))
}

// putBack moves the partitions back to the records that were dropped, so that the next step finds them again.
func (s *selection) putBack(partitions []progress) {
	if s.latest {
		return
	}
	for i := range partitions {
		if offset, ok := s.dropped[partitions[i].Partition]; ok {
			partitions[i].Next = offset
		}
	}
}
