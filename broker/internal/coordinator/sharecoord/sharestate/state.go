package sharestate

import (
	"fmt"
	"math"
)

// Unset is the value of a start offset that is yet to be chosen, and of a delivery complete count that is not known.
const Unset = -1

// MaxBatches limits the batches of a write and of a state. It is well above the largest number of records in flight,
// and keeps a snapshot below 1 MiB.
const MaxBatches = 1 << 15

// DeliveryState is the state of a record, as Kafka numbers it.
type DeliveryState int8

// The states of a record. Leaders do not store Acquired: a lock ends with the leadership.
const (
	Available    DeliveryState = 0
	Acquired     DeliveryState = 1
	Acknowledged DeliveryState = 2
	Archiving    DeliveryState = 3 // waits for its copy in the dead-letter topic
	Archived     DeliveryState = 4
)

// Batch is a range of offsets whose records have the same state and delivery count.
type Batch struct {
	First, Last   int64
	State         DeliveryState
	DeliveryCount int16
}

// State is the state of a share-partition, or a change of it.
type State struct {
	// StateEpoch is that of the last initialization. A change has the one that its writer has read.
	StateEpoch int32
	// LeaderEpoch is the highest with which the state has been read. A change has that of its writer.
	LeaderEpoch int32
	// StartOffset is the first offset that is not finished, or Unset. A change never lowers it.
	StartOffset int64
	// DeliveryCompleteCount is the number of finished records after StartOffset, or Unset. It belongs to that start
	// offset, so it is ignored in a change with an earlier or Unset one.
	DeliveryCompleteCount int32
	// Batches leave out records that have not been delivered. In a state they are ascending and do not overlap, and
	// they must not be modified.
	Batches []Batch
}

// Check returns an error if s is not a valid change.
func (s *State) Check() error {
	switch {
	case s.LeaderEpoch < 0:
		return fmt.Errorf("leader epoch %d is negative", s.LeaderEpoch)
	case s.StateEpoch < 0:
		return fmt.Errorf("state epoch %d is negative", s.StateEpoch)
	case s.StartOffset < Unset:
		return fmt.Errorf("start offset %d is below -1", s.StartOffset)
	case len(s.Batches) > MaxBatches:
		return fmt.Errorf("%d state batches are more than the limit of %d", len(s.Batches), MaxBatches)
	}
	for _, b := range s.Batches {
		if !b.valid() {
			return fmt.Errorf("state batch %+v needs ascending offsets, a state from 0 to 4 and no negative number", b)
		}
	}
	return nil
}

// Absorb extends the change s so that writing it has the effect of writing s and then next. It reports false, and
// leaves s alone, if the two might not get the same answer. It appends to s.Batches.
func (s *State) Absorb(next State) bool {
	if s.StateEpoch != next.StateEpoch || s.LeaderEpoch != next.LeaderEpoch ||
		len(s.Batches)+len(next.Batches) > MaxBatches {
		return false
	}
	s.advance(next)
	s.Batches = append(s.Batches, next.Batches...)
	return true
}

// advance takes over the start offset and the delivery complete count of a change, if they are further along.
func (s *State) advance(change State) {
	switch {
	case change.StartOffset > s.StartOffset:
		s.StartOffset, s.DeliveryCompleteCount = change.StartOffset, change.DeliveryCompleteCount
	case change.StartOffset == s.StartOffset:
		s.DeliveryCompleteCount = max(s.DeliveryCompleteCount, change.DeliveryCompleteCount)
	}
}

func (b Batch) valid() bool {
	return 0 <= b.First && b.First <= b.Last && b.Last < math.MaxInt64 &&
		Available <= b.State && b.State <= Archived && b.DeliveryCount >= 0
}

// outranks reports whether b is a later stage in the life of a record than other.
func (b Batch) outranks(other Batch) bool {
	if b.DeliveryCount != other.DeliveryCount {
		return b.DeliveryCount > other.DeliveryCount
	}
	return b.State > other.State
}

// normalize returns the batches of a state for valid batches in any order, without the offsets below start.
func normalize(batches []Batch, start int64) []Batch {
	for i := 1; i < len(batches); i++ {
		if batches[i].First <= batches[i-1].Last {
			half := len(batches) / 2
			return merge(normalize(batches[:half], start), normalize(batches[half:], start), start)
		}
	}
	return merge(batches, nil, start)
}

// merge combines two ascending lists without overlaps into a new one, without the offsets below start. An offset that
// is in both gets the higher rank, and equal neighbours are joined.
func merge(a, b []Batch, start int64) []Batch {
	var merged []Batch
	for from := start; ; {
		a, b = dropBelow(a, from), dropBelow(b, from)
		if len(a) == 0 || len(b) > 0 && comesFirst(b[0], a[0], from) {
			a, b = b, a
		}
		if len(a) == 0 {
			return merged
		}
		next := a[0]
		next.First = max(next.First, from)
		switch {
		case len(b) == 0:
		case b[0].outranks(next):
			next.Last = min(next.Last, b[0].First-1)
		default:
			next.Last = min(next.Last, b[0].Last) // the batch after b[0] may outrank it
		}
		if merged == nil {
			merged = make([]Batch, 0, len(a)+len(b))
		}
		merged, from = extend(merged, next), next.Last+1
	}
}

func dropBelow(batches []Batch, offset int64) []Batch {
	for len(batches) > 0 && batches[0].Last < offset {
		batches = batches[1:]
	}
	return batches
}

// comesFirst reports whether x, and not y, decides the first offset at or after from that either of them has.
func comesFirst(x, y Batch, from int64) bool {
	if xFirst, yFirst := max(x.First, from), max(y.First, from); xFirst != yFirst {
		return xFirst < yFirst
	}
	return x.outranks(y)
}

// extend appends next, as part of the last batch if it continues that.
func extend(batches []Batch, next Batch) []Batch {
	if len(batches) > 0 {
		last := &batches[len(batches)-1]
		if last.Last+1 == next.First && last.State == next.State && last.DeliveryCount == next.DeliveryCount {
			last.Last = next.Last
			return batches
		}
	}
	return append(batches, next)
}
