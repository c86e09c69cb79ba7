package log

import (
	"fmt"
	"math"

	"gregor/log/batch"
)

// AppendSet writes several entries in one write, all or nothing: messages of magic 0 and 1, or batches of magic 2
// without a producer id. build receives the offset of the first record and returns the concatenated entries, numbered
// from there. A compressed wrapper has the offset of its last record, and in magic 0 its inner offsets are absolute
// (KIP-31). build runs with the log locked, because offsets inside compressed data cannot be changed later. Its result
// is validated, stamped with the leader epoch in magic 2, and not retained. Entries with LogAppendTime get their time
// as in Append.
//
// On return the set is written but not yet durable. The errors are those of build and of Append, and batch.ErrInvalid
// for a malformed set.
func (l *Log) AppendSet(leaderEpoch int32, build func(base int64) ([]byte, error)) (Appended, error) {
	l.mu.Lock()
	out, err := l.appendSet(leaderEpoch, build)
	l.mu.Unlock()
	if err == nil {
		l.appended(out.LastOffset+1, false)
	}
	l.keepFileLimit()
	return out, err
}

func (l *Log) appendSet(leaderEpoch int32, build func(base int64) ([]byte, error)) (Appended, error) {
	if err := l.acceptsAppends(); err != nil {
		return Appended{}, err
	}
	base, leaderEpoch := l.EndOffset(), max(leaderEpoch, l.role.epoch)
	b, err := build(base)
	if err != nil {
		return Appended{}, err
	}
	set, err := readSet(b, base)
	if err != nil {
		return Appended{}, err
	}
	set.stamp(b, leaderEpoch)
	now := l.now().UnixMilli()
	l.stampAppendTime(&set, b, now)
	s, err := l.rollIfDue(set.header(), now)
	if err != nil {
		return Appended{}, err
	}
	pos := s.size.Load()
	if err := l.writeAtEnd(s, b, nil); err != nil {
		return Appended{}, err
	}
	if err := l.assignEpoch(leaderEpoch, base); err != nil {
		return Appended{}, l.undoWrite(s, err)
	}
	end := pos
	for i := range set.entries {
		s.addToIndexes(end, &set.entries[i])
		end += int64(set.entries[i].Size)
	}
	l.lastWrite.Store(now)
	l.changed = true
	l.snapshots.since += int64(len(b))
	l.noteBatchEnd(logPosition{offset: set.last + 1, segment: s.base, pos: end})
	l.publishEnd(s, logPosition{offset: set.last + 1, segment: s.base, pos: end}, b, syncMode{})
	out := Appended{BaseOffset: base, LastOffset: set.last, Timestamp: set.newest, leadership: l.role.leadership}
	if set.entries[0].Magic == 0 {
		out.Timestamp = l.nextAppendTime(now) // none is stored, but the response to the producer has it
	}
	return out, nil
}

type entrySet struct {
	entries    []batch.Entry
	base, last int64
	size       int
	newest     int64 // the largest timestamp; set by stampAppendTime
}

// readSet checks that b holds whole entries with valid checksums, whose offsets ascend from base.
func readSet(b []byte, base int64) (entrySet, error) {
	set := entrySet{base: base, last: base - 1, size: len(b)}
	for len(b) > 0 {
		if err := batch.Verify(b); err != nil {
			return set, err
		}
		e, err := batch.ReadEntry(b)
		switch {
		case err != nil:
			return set, err
		case e.Magic > 1 && (e.BaseOffset != set.last+1 || hasProducer(b)):
			return set, fmt.Errorf("appending a set with a batch at offset %d after %d, or of a producer: %w", e.BaseOffset, set.last, batch.ErrInvalid)
		case e.LastOffset <= set.last, e.LastOffset-base > math.MaxInt32, e.Magic < 2 && e.Codec == batch.None && e.LastOffset != set.last+1:
			return set, fmt.Errorf("appending a set with offset %d after %d: %w", e.LastOffset, set.last, batch.ErrInvalid)
		}
		set.entries = append(set.entries, e)
		set.last = e.LastOffset
		b = b[e.Size:]
	}
	if len(set.entries) == 0 {
		return set, fmt.Errorf("appending an empty set: %w", batch.ErrInvalid)
	}
	return set, nil
}

// header returns a batch header with the size and the offsets of the set, for rollIfDue.
func (s *entrySet) header() *batch.Header {
	return &batch.Header{BaseOffset: s.base, Length: int32(s.size - batch.OverheadSize), LastDelta: int32(s.last - s.base), MaxTimestamp: s.newest}
}

// hasProducer reports whether the first batch of b needs producer state, which AppendSet does not update.
func hasProducer(b []byte) bool {
	h, err := batch.ReadHeader(b)
	return err != nil || h.ProducerID >= 0 || h.Control() || h.Transactional()
}

// stamp writes the leader epoch into the batches of magic 2 in b, the bytes of the set.
func (s *entrySet) stamp(b []byte, leaderEpoch int32) {
	for i := range s.entries {
		e := &s.entries[i]
		if e.Magic == 2 {
			batch.Stamp(b, e.BaseOffset, leaderEpoch)
			e.LeaderEpoch = leaderEpoch
		}
		b = b[e.Size:]
	}
}
