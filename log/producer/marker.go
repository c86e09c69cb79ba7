package producer

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"

	"gregor/internal/invariants"
	"gregor/log/batch"
)

// maxEnded bounds State.ended. The first copy of a mirror has all its markers above the high watermark.
const maxEnded = 1 << 16

// Marker is a transaction marker (control batch) of a producer.
type Marker struct {
	ProducerID       int64
	Epoch            int16
	CoordinatorEpoch int32
	Commit           bool
	Timestamp        int64 // milliseconds
	// Version is the transaction version (KIP-890): from 2 on a marker has the epoch after the transaction's.
	Version int16
}

// Completed is a transaction that a marker ended; aborted ones are written to the .txnindex.
type Completed struct {
	ProducerID       int64
	FirstOffset      int64 // of the transaction in this partition
	LastOffset       int64 // of the marker
	LastStableOffset int64 // once this transaction is over
	Aborted          bool
}

// CheckMarker decides if a marker from a coordinator may be appended. Errors: ErrFenced, ErrCoordinatorFenced. Before transaction version 2
// the epoch may be the current one; from then on it must be newer, unless the marker is repeated.
func (s *State) CheckMarker(m Marker) error {
	e := s.producers[m.ProducerID]
	if e == nil {
		return nil
	}
	if m.Epoch < e.epoch {
		return fmt.Errorf("%w: marker of producer %d has epoch %d, newest is %d", ErrFenced, m.ProducerID, m.Epoch, e.epoch)
	}
	// A transaction at the highest epoch could never end if its marker needed a newer one (KAFKA-20090).
	if m.Version >= 2 && m.Epoch == e.epoch && e.txnFirst >= 0 && m.Epoch != math.MaxInt16 {
		return fmt.Errorf("%w: marker of producer %d has the open transaction's epoch %d, want a newer one", ErrFenced, m.ProducerID, m.Epoch)
	}
	if m.CoordinatorEpoch < e.coord {
		return fmt.Errorf("%w: marker of producer %d has coordinator epoch %d, newest is %d", ErrCoordinatorFenced, m.ProducerID, m.CoordinatorEpoch, e.coord)
	}
	return nil
}

// CoordinatorEpoch returns the coordinator epoch of a producer's last marker, or -1.
func (s *State) CoordinatorEpoch(id int64) int32 {
	if e := s.producers[id]; e != nil {
		return e.coord
	}
	return -1
}

// AppendMarker ends the producer's transaction with the marker at offset. ok is false if there was none open: the marker then changes
// nothing but the epochs. Until SetHighWatermark passes offset, the transaction counts as open for FirstOpenOffset.
//
// A marker of producer 2^62 ends a mirror: the state forgets every producer without an open transaction.
func (s *State) AppendMarker(m Marker, offset, nowMillis int64) (c Completed, ok bool) {
	if m.ProducerID == batch.ResetProducerID {
		// The marker gets an entry like any other, so that Transactional still holds for the transactions before it.
		maps.DeleteFunc(s.producers, func(_ int64, e *entry) bool { return e.txnFirst < 0 })
	}
	e := s.producers[m.ProducerID]
	if e == nil {
		e = &entry{coord: -1, txnFirst: -1}
		s.producers[m.ProducerID] = e
	}
	e.setEpoch(m.Epoch)
	e.seen, e.timestamp, e.coord = nowMillis, m.Timestamp, m.CoordinatorEpoch
	e.markerEnd, e.markerExact = offset+1, true
	defer s.noteWrite(m.ProducerID, e)
	if e.txnFirst < 0 {
		return Completed{}, false
	}
	c = Completed{ProducerID: m.ProducerID, FirstOffset: e.txnFirst, LastOffset: offset, LastStableOffset: offset + 1, Aborted: !m.Commit}
	if invariants.Enabled {
		defer s.assertEnded(c, len(s.open))
	}
	e.txnFirst = -1
	if i, ok := slices.BinarySearchFunc(s.open, c.FirstOffset, func(t txn, first int64) int { return cmp.Compare(t.first, first) }); ok {
		s.open = slices.Delete(s.open, i, i+1)
	}
	if len(s.open) > 0 {
		c.LastStableOffset = s.open[0].first
	}
	ended := txn{first: c.FirstOffset, last: offset}
	if n := len(s.ended); n >= maxEnded { // two transactions count as one, which ends with the later marker
		ended.first = min(ended.first, s.ended[n-1].first)
		s.ended = s.ended[:n-1]
	}
	s.ended = insert(s.ended, ended)
	return c, true
}
