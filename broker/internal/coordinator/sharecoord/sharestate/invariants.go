package sharestate

import "gregor/internal/invariants"

// checkWrite is called before a record is handed out, with the states before and after it.
func (m *Machine) checkWrite(before, after *value) {
	if !before.exists || !after.exists {
		return
	}
	if after.StateEpoch < before.StateEpoch || after.LeaderEpoch < before.LeaderEpoch {
		invariants.Failf("the state epoch of %v goes from %d to %d, and its leader epoch from %d to %d",
			m.key, before.StateEpoch, after.StateEpoch, before.LeaderEpoch, after.LeaderEpoch)
	}
	if after.StateEpoch > before.StateEpoch {
		return // an initialization replaces everything
	}
	if after.StartOffset < before.StartOffset {
		invariants.Failf("the start offset of %v goes back from %d to %d", m.key, before.StartOffset, after.StartOffset)
	}
	next := after.StartOffset
	for _, b := range after.Batches {
		if b.First < next || !b.valid() {
			invariants.Failf("batch %+v of %v is not valid, or begins before offset %d", b, m.key, next)
		}
		next = b.Last + 1
	}
	m.checkRanks(before.Batches, after)
}

// checkRanks checks that no record from the start offset on returns to an earlier stage, or loses its state.
func (m *Machine) checkRanks(before []Batch, after *value) {
	rest := after.Batches
	for _, old := range before {
		for at := max(old.First, after.StartOffset); at <= old.Last; at = rest[0].Last + 1 {
			rest = dropBelow(rest, at)
			if len(rest) == 0 || rest[0].First > at || old.outranks(rest[0]) {
				invariants.Failf("offset %d of %v falls behind its state %+v", at, m.key, old)
			}
		}
	}
}
