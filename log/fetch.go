package log

import (
	"fmt"
	"math"

	"gregor/internal/invariants"
	"gregor/log/diskturn"
)

// FetchRequest says what Fetch is to read.
type FetchRequest struct {
	Offset int64
	// MaxBytes bounds the slice. With math.MaxInt, Fetch checks only the offset of the first batch, and verifies only
	// the records that Trim keeps. Slice.Headers checks the other offsets.
	MaxBytes int
	// Unverified leaves the checksums to a caller that verifies them itself, or that reads only headers.
	Unverified bool
	// Limit is where the records that may be read end.
	Limit ReadLimit
	// MinOne keeps the first batch whole, even if it is larger than MaxBytes.
	MinOne bool
	// Aborted asks for the aborted transactions among the records.
	Aborted bool
	// Trim, if set, looks at the records before their transactions are looked up. It returns how many bytes of the
	// slice to keep, and whether any of them may be transactional. It is not called for an empty slice, and is called
	// again if the read has to be repeated. It must not release the slice.
	Trim func(Slice) (size int, transactional bool, err error)
	// InTurn is for a read that no acknowledgement waits for, on behalf of Reader. Records that are not in the page
	// cache are read when the disk has time for them, so the caller must hold no lock that appends need.
	InTurn bool
	Reader diskturn.Reader
}

// Watermarks are the offsets of a log at one moment. Each is at most the next.
type Watermarks struct {
	LogStart      int64
	LastStable    int64
	HighWatermark int64
}

// Fetched is the result of Fetch. The caller must release the slice.
type Fetched struct {
	Slice
	Watermarks
	// End is the offset that the limit of the request stood for. No record of the slice lies beyond it, and the slice
	// has no file only if the log had no batch between the requested offset and End.
	End int64
	// Aborted has every aborted transaction with a batch in the slice below LastStable, in the order of their markers.
	// As in Kafka, it may also have some that begin soon after the slice. It is empty if the first batch did not fit.
	Aborted []AbortedTxn
}

// Watermarks returns the current watermarks, for a caller that reads no records.
func (l *Log) Watermarks() Watermarks { return l.view(ToHighWatermark).Watermarks }

// Fetch returns a slice of one segment, from the batch that holds r.Offset up to r.Limit. The slice is empty if the
// offset is at or above the limit, and an offset outside [LocalStart, EndOffset] is ErrOffsetOutOfRange. The slice may
// end inside a batch. It ends before a batch whose checksum is wrong or whose offset contradicts its neighbours, and
// reading that batch is a *CorruptError. Batches that were written or verified in the last minute are trusted.
//
// The records, the watermarks and the aborted transactions are those of one moment, whatever appends, retention,
// compaction and truncation do during the call. After an error there is no slice, but the watermarks and End are set.
func (l *Log) Fetch(r FetchRequest) (Fetched, error) {
	turns := l.turnsOf(&r)
	for {
		v := l.view(r.Limit)
		out := Fetched{Watermarks: v.Watermarks, End: v.bound.offset}
		err := l.readView(turns, &v, &r, &out)
		// Only a truncation changes the files of a view. The others replace or delete them, which fails the read.
		truncated := l.truncations.Load() != v.truncations
		if err == nil && !truncated {
			if invariants.Enabled {
				l.assertFetched(&r, v.bound, &out)
			}
			return out, nil
		}
		out.Release()
		if !truncated && !l.changedSince(v.list) {
			return Fetched{Watermarks: out.Watermarks, End: out.End}, err
		}
	}
}

// view is a log at one moment. Its list has all batches below bound, and the markers of all transactions that began
// below LastStable.
type view struct {
	Watermarks
	list        *segments
	truncations int64
	bound       logPosition // where a read ends
}

// view takes no lock, unless limit is ToDurableEnd.
func (l *Log) view(limit ReadLimit) view {
	for {
		v := view{truncations: l.truncations.Load(), list: l.list.Load()}
		// In this order each offset is at most the next, although they rise meanwhile. The open transactions come after
		// the high watermark, because a transaction is open before the high watermark passes its first batch.
		start := l.StartOffset()
		high := l.high.load()
		v.HighWatermark = high.offset
		v.LogStart = min(start, high.offset) // a truncation lowers the high watermark first
		v.LastStable = min(high.offset, max(l.firstUndecided(), start))
		switch {
		case limit == ToLogEnd:
			v.bound = l.end.load()
		case limit == ToDurableEnd:
			v.bound = l.durablePosition()
		case limit == ToLastStable && v.LastStable < high.offset:
			v.bound = v.list.unresolvedPosition(v.LastStable)
		default:
			v.bound = high
		}
		if l.list.Load() == v.list { // otherwise the offsets may lie in a segment that the list lacks
			return v
		}
	}
}

// trustedBound returns the bound of v, lowered to the recovery point if a sync has failed.
func (l *Log) trustedBound(v *view) logPosition {
	if !l.syncFailed.Load() {
		return v.bound
	}
	synced := l.syncedEnd()
	switch {
	case synced.offset >= v.bound.offset:
		return v.bound
	case synced.pos == 0: // its position is not known, so its whole segment is left out
		base := v.list.unresolvedPosition(synced.offset).segment
		return logPosition{offset: base, segment: base}
	}
	return synced
}

// readView sets the slice and the aborted transactions of out. The caller releases the slice after an error.
func (l *Log) readView(turns readTurns, v *view, r *FetchRequest, out *Fetched) error {
	if l.closed.Load() {
		return ErrClosed
	}
	list := *v.list
	if start, end := l.startIn(list), l.EndOffset(); r.Offset < start || r.Offset > end {
		return fmt.Errorf("%w: %d is not in [%d, %d]", ErrOffsetOutOfRange, r.Offset, start, end)
	}
	check := readCheck{offset: r.Offset, bytes: r.MaxBytes, verify: !r.Unverified, minOne: r.MinOne}
	if r.MaxBytes == math.MaxInt {
		check.bytes, check.verify = 0, false
	}
	bound := l.trustedBound(v)
	slice, err := list.slice(turns, check, bound)
	if err == nil && slice.Size == 0 && bound != v.bound && r.Offset < v.bound.offset {
		return l.Err()
	}
	out.Slice = slice.fit(r.MaxBytes, r.MinOne)
	if err != nil || out.Size == 0 {
		return err
	}
	transactional := true
	if r.Trim != nil {
		if transactional, err = list.trim(r, &out.Slice); err != nil {
			return err
		}
	}
	if r.Aborted && transactional && out.Size >= out.FirstBatch {
		out.Aborted, err = l.abortedFor(list, r.Offset, &out.Slice)
	}
	return err
}

// trim cuts a slice to what r.Trim keeps. If that has yet to be verified and is damaged, r.Trim gets the intact part.
func (list segments) trim(r *FetchRequest, s *Slice) (transactional bool, err error) {
	s.Size, transactional, err = r.Trim(*s)
	if err != nil || s.Size == 0 || r.MaxBytes != math.MaxInt || r.Unverified {
		return transactional, err
	}
	check := readCheck{
		segment: s.seg, limit: list.limit(list.find(s.seg.base)), offset: r.Offset, bytes: s.Size, verify: true,
	}
	end := s.Pos + int64(s.Size)
	intact, err := check.run(s.File, entryPosition{pos: s.Pos, size: s.FirstBatch, offset: s.Offset}, end)
	if err != nil || intact == end {
		return transactional, err
	}
	s.Size = int(intact - s.Pos)
	s.Size, transactional, err = r.Trim(*s)
	return transactional, err
}
