package producer

import "gregor/internal/invariants"

// The functions in this file run only behind invariants.Enabled. Followers and recovery take what the log says, so no
// rule is about the order of sequences, epochs or offsets.

// assertRemembered follows the append of b: a retry must be answered with the same offsets, or it is written twice.
func (e *entry) assertRemembered(b Batch, firstOffset int64) {
	if b.BaseSequence < 0 || b.LastDelta < 0 {
		return
	}
	if at, ok := e.find(b); !ok || at.lastOffset != firstOffset+int64(b.LastDelta) {
		invariants.Failf("a retry of %+v, which was appended at %d, would not be recognized", b, firstOffset)
	}
}

// assertTransactions follows each pass over all producers. One that is forgotten with an open transaction would hold
// the last stable offset for good, and a transaction that is missing from the list would not hold it at all.
func (s *State) assertTransactions() {
	open := 0
	for _, e := range s.producers {
		if e.txnFirst >= 0 {
			open++
		}
	}
	if open != len(s.open) {
		invariants.Failf("%d producers have an open transaction, but %d transactions are listed", open, len(s.open))
	}
	for i := 1; i < len(s.open); i++ {
		if s.open[i].first < s.open[i-1].first {
			invariants.Failf("the open transaction at %d follows that at %d", s.open[i].first, s.open[i-1].first)
		}
	}
}

// assertEnded follows a marker. listed is the number of open transactions before it.
func (s *State) assertEnded(c Completed, listed int) {
	if len(s.open) != listed-1 {
		invariants.Failf("the transaction %+v has ended, but was not listed as open", c)
	}
	if first, ok := s.FirstOpenOffset(); !ok || first > c.FirstOffset {
		invariants.Failf("the transaction %+v is stable before the high watermark has passed its marker", c)
	}
}
