package producer

import (
	"cmp"
	"math"
	"slices"
)

// Backfill remembers b, which was appended at firstOffset, as older than the last known batch of its producer. A
// snapshot has only that one, and a client may retry any of its last five. Calls may come in any order. A known batch,
// a batch of another epoch and an unknown producer change nothing.
func (s *State) Backfill(b Batch, firstOffset int64) {
	if e := s.producers[b.ProducerID]; e != nil && e.epoch == b.Epoch && firstOffset >= s.forgotten {
		e.backfill(slotOf(b, firstOffset))
	}
}

func (e *entry) backfill(old slot) {
	var slots [window + 1]slot
	n, placed := 0, false
	for i := range int(e.n) {
		known := e.at(i)
		if known.lastOffset == old.lastOffset {
			return
		}
		if !placed && known.lastOffset > old.lastOffset {
			slots[n], placed = old, true
			n++
		}
		slots[n] = known
		n++
	}
	if !placed {
		return // newer than all that is known: Append's
	}
	newest := slots[max(0, n-window):n]
	e.n = uint8(copy(e.ring[:], newest))
	e.next = e.n % window
}

// Missing reports whether b may be a retry of one of its producer's last five batches that a snapshot left out. The
// caller then passes the producer's batches below the returned offset to Backfill, until Missing reports false. If the
// log has no more of them, it calls EndBackfill.
func (s *State) Missing(b Batch) (below int64, ok bool) {
	e := s.producers[b.ProducerID]
	if e == nil || !e.partial || e.epoch != b.Epoch || e.n == 0 || e.n == window {
		return 0, false
	}
	oldest := e.at(0)
	// Sequences wrap, so the half of their range that precedes the oldest batch counts as the past.
	behind := (oldest.firstSeq() - b.BaseSequence) & math.MaxInt32
	return oldest.lastOffset - int64(oldest.delta), behind > 0 && behind <= math.MaxInt32/2
}

// EndBackfill notes that the log has no further batches of a producer, so that it is not searched again.
func (s *State) EndBackfill(id int64) {
	if e := s.producers[id]; e != nil {
		e.partial = false
	}
}

// Batches returns what a snapshot leaves out: an entry for each remembered batch of the producers that have more than
// one, ordered by producer and offset. Only the fields that describe the batch are set.
func (s *State) Batches() []Entry {
	var list []Entry
	for id, e := range s.producers {
		if e.n < 2 || e.at(0).lastSeq == noSequence {
			continue
		}
		for i := range int(e.n) {
			b := e.at(i)
			list = append(list, Entry{ProducerID: id, Epoch: e.epoch, LastSequence: b.lastSeq, LastOffset: b.lastOffset,
				OffsetDelta: b.delta, Timestamp: b.timestamp, CoordinatorEpoch: -1, TxnFirstOffset: -1})
		}
	}
	slices.SortFunc(list, func(a, b Entry) int {
		return cmp.Or(cmp.Compare(a.ProducerID, b.ProducerID), cmp.Compare(a.LastOffset, b.LastOffset))
	})
	return list
}

// RestoreBatches adds the result of Batches to a state that Restore has just made. It ignores the batches of a producer
// unless they end with the one in the snapshot, since another program may have replaced the snapshot and the log.
func (s *State) RestoreBatches(list []Entry) {
	var matched *entry
	for _, in := range slices.Backward(list) {
		e := s.producers[in.ProducerID]
		if e == nil || e.n == 0 || e.epoch != in.Epoch || in.LastOffset < 0 || !in.possible() {
			continue
		}
		last, _ := e.last()
		if b := in.slot(); b.lastOffset == last.lastOffset && b.lastSeq == last.lastSeq && b.delta == last.delta {
			// The snapshot has the timestamp of a later marker, if there is one.
			matched, e.ring[(e.next+window-1)%window] = e, b
		} else if e == matched {
			e.backfill(b)
		}
	}
}
