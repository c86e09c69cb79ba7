package txn

import "gregor/internal/invariants"

// The checks compare a state with its successor, because a replayed record may hold any state.

// mayBecome reports whether a transactional id can go from one state to another. Dead stands for the tombstone.
func (s State) mayBecome(to State) bool {
	switch s {
	case Dead:
		return to == Empty
	case Ongoing:
		return to == Ongoing || to.prepared()
	case PrepareCommit:
		return to == CompleteCommit
	case PrepareAbort:
		return to == CompleteAbort
	}
	// There is no transaction. A client of version 2 may abort all the same, and a repeated end stores its state again.
	return to == Empty || to == Ongoing || to == PrepareAbort || to == Dead || to == s
}

// checkState is called before a record with a new state is handed out.
func (t *Txn) checkState(to State) {
	if t.next != nil {
		invariants.Failf("transactional id %q becomes %v while write %d is in flight", t.id, to, t.next.seq)
	}
	if !t.meta.state.mayBecome(to) {
		invariants.Failf("transactional id %q goes from %v to %v", t.id, t.meta.state, to)
	}
	if len(t.marking) > 0 {
		invariants.Failf("transactional id %q becomes %v without its markers in %v", t.id, to, t.marking)
	}
}

// checkTransition is called before a state that a client or the timeout has caused is handed out.
func (t *Txn) checkTransition(to *meta) {
	from := &t.meta
	t.checkState(to.state)
	if from.state == Dead {
		return
	}
	goesBack := to.producer.ID != from.producer.ID || to.producer.Epoch < from.producer.Epoch
	if goesBack && !isLast(from.producer.Epoch) {
		invariants.Failf("the producer of %q goes from %v to %v, although it has epochs left",
			t.id, from.producer, to.producer)
	}
	if to.state.prepared() && to.client >= 2 && isUsable(from.producer.Epoch) && to.producer == from.producer {
		invariants.Failf("the markers of %q do not fence producer %v of transaction version 2", t.id, from.producer)
	}
	if from.state == Ongoing {
		t.checkOpenTransaction(to)
	}
}

// checkOpenTransaction checks that the markers will reach all records of the open transaction.
func (t *Txn) checkOpenTransaction(to *meta) {
	from := &t.meta
	if to.producer.ID != from.producer.ID || to.started != from.started {
		invariants.Failf("the transaction of %q that producer %v began at %d becomes that of %v at %d",
			t.id, from.producer, from.started, to.producer, to.started)
	}
	for _, p := range from.partitions {
		if !contains(to.partitions, p) {
			invariants.Failf("the transaction of %q loses partition %v on its way to %v", t.id, p, to.state)
		}
	}
}

// checkProgress checks that a transaction ends even if its producer never returns.
func (t *Txn) checkProgress() {
	if t.next != nil {
		return
	}
	if t.meta.state == Ongoing && t.meta.timeout != endless && t.deadline == never {
		invariants.Failf("the transaction of %q has a timeout of %d ms, but no timer", t.id, t.meta.timeout)
	}
	if t.meta.state.prepared() && len(t.asked) == 0 && t.retryAt == never {
		invariants.Failf("transactional id %q is %v, and nobody writes its markers", t.id, t.meta.state)
	}
}
