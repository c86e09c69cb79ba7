package sharestate

import "slices"

// SameProgress reports whether two states have the same start offset and batches.
func (s *State) SameProgress(other State) bool {
	return s.StartOffset == other.StartOffset && slices.Equal(s.Batches, other.Batches)
}

// LeadsTo reports whether writing next as a change turns s into next.
func (s *State) LeadsTo(next State) bool {
	return s.StartOffset <= next.StartOffset && slices.Equal(merge(s.Batches, next.Batches, next.StartOffset), next.Batches)
}

// AheadOf reports whether s is done with a record that other would deliver.
func (s *State) AheadOf(other State) bool {
	done := other.undeliverable()
	return !slices.Equal(merge(s.undeliverable(), done, 0), done)
}

// undeliverable returns the ranges of offsets that no member will get again.
func (s *State) undeliverable() (ranges []Batch) {
	if s.StartOffset > 0 {
		ranges = append(ranges, Batch{Last: s.StartOffset - 1})
	}
	for _, b := range s.Batches {
		if b.State > Acquired {
			ranges = extend(ranges, Batch{First: b.First, Last: b.Last})
		}
	}
	return ranges
}

// NewState returns the state with a start offset and batches in any order. Its epochs are 0.
func NewState(start int64, batches []Batch) (State, error) {
	s := State{StartOffset: start, Batches: batches}
	if err := s.Check(); err != nil {
		return State{}, err
	}
	s.Batches = normalize(batches, start)
	for _, b := range s.Batches {
		if b.State == Acknowledged || b.State == Archived {
			s.DeliveryCompleteCount += int32(b.Last - b.First + 1)
		}
	}
	return s, nil
}
