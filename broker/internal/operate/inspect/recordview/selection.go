package recordview

import (
	"cmp"
	"math"
	"slices"

	"gregor/internal/protocol"
)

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
	cutoff  *int64 // the rank from which no further record fits
	dropped Cursor // the position before the first record that was dropped
}

func newSelection(in stepRequest) selection {
	return selection{backward: in.Backward, latest: in.Latest, maxRecords: in.Records, maxBytes: in.Bytes}
}

// rank returns the rank of a record that follows others of its partition. Producers choose timestamps freely, so a
// record never ranks before its predecessor.
func (s *selection) rank(timestamp int64, predecessors []ranked) int64 {
	rank := timestamp
	if s.backward {
		rank = math.MaxInt64 - max(timestamp, 0)
	}
	if n := len(predecessors); n > 0 {
		rank = max(rank, predecessors[n-1].Rank)
	}
	return rank
}

func (s *selection) full() bool { return s.cutoff != nil }

func (s *selection) admits(rank int64) bool { return s.cutoff == nil || rank < *s.cutoff }

// add merges records of partitions that have not been added before.
func (s *selection) add(records []ranked) {
	if len(records) == 0 {
		return
	}
	s.records = append(s.records, records...)
	slices.SortStableFunc(s.records, func(a, b ranked) int { return cmp.Compare(a.Rank, b.Rank) })
	n, size := 1, recordSize(&s.records[0].Record)
	for ; n < min(len(s.records), s.maxRecords); n++ {
		if size += recordSize(&s.records[n].Record); size > s.maxBytes {
			break
		}
	}
	if n == s.maxRecords || n < len(s.records) {
		s.cutoff = new(s.records[min(n, s.maxRecords-1)].Rank)
	}
	for _, r := range slices.Backward(s.records[n:]) {
		if s.dropped == nil {
			s.dropped = Cursor{}
		}
		if s.dropped[r.Partition] = r.Offset; s.backward {
			s.dropped[r.Partition]++
		}
	}
	s.records = slices.Delete(s.records, n, len(s.records))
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
