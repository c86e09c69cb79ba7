package producer

import "gregor/internal/invariants"

// ForgetBelow removes what the batches and markers below offset have contributed, except open transactions. It is for a
// log whose earlier records come from another cluster, which hands out the same producer ids. The state must have
// reached offset. Repeating the call costs nothing.
func (s *State) ForgetBelow(offset int64) {
	if offset <= s.forgotten {
		return
	}
	s.forgotten = offset
	for id, e := range s.producers {
		if e.txnFirst >= 0 && e.txnFirst < offset {
			continue
		}
		for e.n > 0 && e.at(0).lastOffset < offset {
			e.n--
		}
		if e.markerEnd > offset {
			continue
		}
		e.coord = -1
		if e.n == 0 && e.txnFirst < 0 {
			delete(s.producers, id)
		}
	}
	if invariants.Enabled {
		s.assertTransactions()
	}
}
