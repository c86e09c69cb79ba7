package producer

import (
	"maps"
	"math"
	"slices"

	"gregor/internal/invariants"
)

// A producer that is forgotten early has its retries appended twice. So expiry never goes by the timestamps of records,
// which clients choose. It has two kinds of evidence: the time that a producer was seen to be idle, and the order of
// the log, in which everything before an expired batch is older still.

func (s *State) expired(e *entry, now int64) bool {
	return e.txnFirst < 0 && now-e.seen > s.expiry
}

// passed reports whether all that a producer has written is below expiredBelow.
func (s *State) passed(e *entry) bool {
	return e.txnFirst < 0 && max(e.knownEnd(), e.markerEnd) <= s.expiredBelow
}

// knownEnd returns the offset after the last batch or marker whose place is known, or 0.
func (e *entry) knownEnd() (end int64) {
	if last, ok := e.last(); ok {
		end = last.lastOffset + 1
	}
	if e.markerExact {
		end = max(end, e.markerEnd)
	}
	return end
}

// noteWrite follows each batch and marker.
func (s *State) noteWrite(id int64, e *entry) {
	s.oldest = min(s.oldest, e.seen)
	if s.passed(e) {
		delete(s.producers, id)
	}
}

// Expire forgets producers that are idle for longer than the expiry and have no open transaction. It returns how many.
func (s *State) Expire(nowMillis int64) int {
	if s.oldest != unknownTime && nowMillis-s.oldest <= s.expiry {
		return 0
	}
	before, below := len(s.producers), s.expiredBelow
	s.oldest = nowMillis
	for id, e := range s.producers {
		switch {
		case s.expired(e, nowMillis) || s.passed(e):
			below = max(below, e.knownEnd())
			delete(s.producers, id)
		case e.txnFirst < 0:
			s.oldest = min(s.oldest, e.seen)
		}
	}
	s.expiredBelow = below
	s.peak = max(s.peak, before)
	if len(s.producers) < s.peak/2 {
		// A map never shrinks, so a burst of short-lived producers would hold its memory for good.
		s.producers = maps.Collect(maps.All(s.producers))
		s.peak = len(s.producers)
	}
	if invariants.Enabled {
		s.assertTransactions()
	}
	return before - len(s.producers)
}

// unknownTime as State.oldest makes the next Expire look at every producer.
const unknownTime = math.MinInt64

// ExpiredBelow returns an offset below which every batch is older than the expiry.
func (s *State) ExpiredBelow() int64 { return s.expiredBelow }

// ExpireBelow takes over the ExpiredBelow of another state of the same records. Appending a batch or marker below the
// offset then leaves its producer unknown, unless it has an open transaction. The next Expire removes the other
// producers that have written nothing since. The log must have reached the offset.
func (s *State) ExpireBelow(offset int64) {
	if offset > s.expiredBelow {
		s.expiredBelow, s.oldest = offset, unknownTime
	}
}

// idleResolution is the fraction of the expiry below which an idle time is not worth storing.
const idleResolution = 100

// IdleTimes returns what a snapshot lacks for expiry, as entries without a LastOffset, which RestoreBatches ignores. It
// returns nil if there is nothing to tell. wallMillis is the wall clock at nowMillis.
//
// The first entry has no producer id. Its Timestamp is wallMillis, and its TxnFirstOffset is ExpiredBelow. Each of the
// others has a producer's id, epoch and last sequence, its idle time as Timestamp, and its last offset as
// TxnFirstOffset.
func (s *State) IdleTimes(nowMillis, wallMillis int64) []Entry {
	var ids []int64
	for id, e := range s.producers {
		if nowMillis-e.seen > s.expiry/idleResolution {
			ids = append(ids, id)
		}
	}
	if len(ids) == 0 && s.expiredBelow == 0 {
		return nil
	}
	slices.Sort(ids)
	list := make([]Entry, 1, 1+len(ids))
	list[0] = Entry{ProducerID: -1, Epoch: -1, LastSequence: -1, LastOffset: -1, Timestamp: wallMillis,
		CoordinatorEpoch: -1, TxnFirstOffset: s.expiredBelow}
	for _, id := range ids {
		e := s.producers[id]
		known := e.export(id)
		list = append(list, Entry{ProducerID: id, Epoch: known.Epoch, LastSequence: known.LastSequence, LastOffset: -1,
			Timestamp: nowMillis - e.seen, CoordinatorEpoch: -1, TxnFirstOffset: known.LastOffset})
	}
	return list
}

// RestoreIdleTimes applies the result of IdleTimes, which may follow that of Batches in list, to a state that Restore
// has just made of the snapshot at logEnd. latest is given the wall clock of IdleTimes, and returns the latest time
// that this can be on the state's clock.
func (s *State) RestoreIdleTimes(list []Entry, logEnd int64, latest func(wallMillis int64) int64) {
	first := slices.IndexFunc(list, func(e Entry) bool { return e.ProducerID == -1 })
	if first < 0 {
		return
	}
	s.ExpireBelow(min(list[first].TxnFirstOffset, logEnd))
	written := latest(list[first].Timestamp)
	for _, in := range list[first+1:] {
		e := s.producers[in.ProducerID]
		if e == nil || in.Timestamp < 0 || in.Timestamp > maxIdleMillis {
			continue
		}
		// Another program may have replaced the snapshot and the log.
		known := e.export(in.ProducerID)
		if known.Epoch == in.Epoch && known.LastSequence == in.LastSequence && known.LastOffset == in.TxnFirstOffset {
			e.seen = written - in.Timestamp
			s.oldest = min(s.oldest, e.seen)
		}
	}
}

// maxIdleMillis keeps a stored idle time from overflowing. It is about 3,000 years.
const maxIdleMillis = 1e14
