package log

import (
	"errors"
	"fmt"
	"io"
	"math"
	"sync/atomic"
	"time"

	"gregor/internal/invariants"
	"gregor/log/batch"
	"gregor/log/vfs"
)

// offsetTrustMs is how long the offsets of batches are trusted after they were written or checked. Until then their
// pages are almost certainly in the cache. Later they may come from the disk, with any damage that it has done.
const offsetTrustMs = 60_000

// untrustedEnd returns the position below which the offsets of s need a check, unless s.checked covers them. Readers
// let the trust expire, so that appends pay nothing for it.
func (s *segment) untrustedEnd() int64 {
	now := time.Since(s.log.opened).Milliseconds()
	if now-s.trustedSince.Load() >= invariants.Threshold[int64]("offset-trust", offsetTrustMs, 0) {
		s.trustedFrom.Store(s.size.Load())
		s.checked.packed.Store(0)
		s.trustedSince.Store(now) // last, so that other readers do not rely on the old positions
	}
	return max(s.inherited, s.trustedFrom.Load())
}

// checkedRange is a range of positions in which the offsets of a segment are known to ascend. Both ends share one
// atomic word, so that readers need no lock. A lost update only repeats a check.
type checkedRange struct{ packed atomic.Int64 }

func (c *checkedRange) load() (from, to int64) {
	packed := c.packed.Load()
	return packed >> 32, packed & math.MaxUint32
}

// covers reports whether the positions [from, to) and the batch before them are checked.
func (c *checkedRange) covers(from, to int64) bool {
	first, end := c.load()
	return (first < from || first == 0) && to <= end
}

// add extends the range, or replaces it if the two do not touch.
func (c *checkedRange) add(from, to int64) {
	if first, end := c.load(); from <= end && first <= to {
		from, to = min(from, first), max(to, end)
	}
	if from < to && to <= math.MaxInt32 {
		c.packed.Store(from<<32 | to)
	}
}

// readCheck compares the offsets of the batches of one read with those of their neighbours. No checksum covers a base
// offset, and a consumer would mistake a wrong one for a gap left by compaction.
type readCheck struct {
	segment *segment
	limit   int64 // all offsets of the segment are lower
	offset  int64 // the offset that was asked for
	bytes   int   // how much to check beyond the start of the first batch
}

// run returns the position at which a read from first must stop because of damage. It fails if first may be the wrong
// batch.
func (c readCheck) run(file vfs.File, first entryPosition) (end int64, err error) {
	s := c.segment
	untrusted := s.untrustedEnd()
	size := s.size.Load()
	to := min(first.pos+max(min(int64(c.bytes), size), 1), untrusted)
	if untrusted == 0 || first.pos > untrusted || s.checked.covers(first.pos, to) {
		return math.MaxInt64, nil
	}
	// No batch follows the last of the log, so only the log end shows that its offset is too high.
	if last := s.log.end.load(); last.segment == s.base && last.pos > first.pos && s.log.list.Load().active() == s {
		size, c.limit = last.pos, last.offset
	}
	if end, err = c.scan(file, first, to, size); end <= first.pos {
		return 0, err
	}
	return end, nil
}

// scan reports and returns the first damage between first and position to. If there is none, end is math.MaxInt64.
func (c readCheck) scan(file vfs.File, first entryPosition, to, size int64) (end int64, err error) {
	s := c.segment
	from, _ := s.lookup(c.offset-1, size) // without an index, it is the start of the segment
	from = max(from, s.seekPoints.Load().floor(c.offset).pos)
	chunks := &s.log.handles.chunks
	buf := chunks.get()
	defer chunks.put(buf)
	scan := scanner{file: file, pos: min(from, first.pos), end: size, buf: buf.b[:blockBytes]}
	if first.size < chunkBytes { // jumping from header to header would defeat the kernel's read-ahead
		scan.buf = buf.b[:min(to-scan.pos+blockBytes, chunkBytes)]
	}
	if end, err = c.walk(&scan, first.pos, to); err == nil || end >= to && end > first.pos {
		return math.MaxInt64, nil
	}
	scan.pos = end
	return end, s.damaged(&scan, err)
}

// walk returns the first damage that affects the positions [from, to). It begins before them, because the search passes
// a batch whose offset is too low. It ends after them, because an offset that is too high shows only in the next batch.
func (c readCheck) walk(scan *scanner, from, to int64) (pos int64, damage error) {
	var last verifiedBatch // zero at the start, and after damage
	var intactFrom int64
	for {
		at, floor := scan.pos, c.segment.base
		if last.Size > 0 {
			floor = last.LastOffset + 1
		}
		err := scan.next()
		e := &scan.entry
		var misplaced error
		if err == nil {
			misplaced = checkPlace(e, floor, c.limit)
		}
		switch {
		case at < from && (err != nil || scan.pos > from): // the search has used the index to skip this damage
			scan.pos, last = from, verifiedBatch{}
			continue
		case err == io.EOF:
		case err != nil:
			pos, damage = at, err
		case misplaced != nil:
			pos, damage = at, misplaced
			if last.followsGap() && e.BaseOffset < floor && e.BaseOffset > last.floor {
				pos = last.pos // either batch may be the damaged one
			}
			last = verifiedBatch{}
		default:
			if last.Size == 0 && at > 0 {
				intactFrom = scan.pos
			}
			if e.BaseOffset <= c.offset {
				damage = nil // the damage affects only offsets below the requested one
			}
			last = verifiedBatch{*e, at, floor}
		}
		if damage != nil && at >= from {
			return pos, damage
		}
		if at >= to || err == io.EOF {
			c.segment.checked.add(intactFrom, at)
			return at, nil
		}
	}
}

// checkPlace fails unless the offsets of e lie in [floor, limit).
func checkPlace(e *batch.Entry, floor, limit int64) error {
	if e.BaseOffset >= floor && e.LastOffset < limit {
		return nil
	}
	return fmt.Errorf("%w: offsets %d to %d where only %d to %d can be", batch.ErrCorrupt,
		e.BaseOffset, e.LastOffset, floor, limit-1)
}

// checkGap returns the damage, if any, that explains why the batch at pos does not begin with offset.
func (s *segment) checkGap(pos, offset int64) error {
	if pos >= s.untrustedEnd() || s.checked.covers(pos, pos+1) {
		return nil
	}
	slice, err := s.log.Fetch(FetchRequest{Offset: offset, Limit: ToLogEnd})
	slice.Release()
	if _, damaged := errors.AsType[*CorruptError](err); damaged {
		return err
	}
	return nil
}

// CheckOffsets checks the offsets of the batches in [from, to) as Fetch does, but also if this process has just written
// or checked them. Damage is reported as by Verify. Offsets outside the local log are ignored.
func (l *Log) CheckOffsets(from, to int64) error {
	for {
		list := l.list.Load()
		if err := l.checkOffsets(*list, from, to); err == nil || !l.changedSince(list) {
			return err
		}
	}
}

func (l *Log) checkOffsets(list segments, from, to int64) error {
	if l.closed.Load() {
		return ErrClosed
	}
	end := l.end.load()
	for i := max(list.find(from), 0); i < len(list) && list[i].base < min(to, end.offset); i++ {
		s, limit := list[i], end
		if s.base != end.segment {
			limit.pos = s.size.Load()
		}
		if i+1 < len(list) {
			limit.offset = list[i+1].base
		}
		if err := s.checkOffsets(from, to, limit); err != nil {
			return err
		}
	}
	return nil
}

// checkOffsets is CheckOffsets for a segment that ends at the offset and the position of limit.
func (s *segment) checkOffsets(from, to int64, limit logPosition) error {
	handles := s.log.handles
	file, err := handles.acquire(&s.data, s, logExt)
	if err != nil {
		return err
	}
	defer handles.release(&s.data)
	from = max(from, s.log.StartOffset())
	first, err := s.searchForOffsetOrEnd(file, from, limit.pos)
	if err != nil || from >= to {
		return err
	}
	last, err := s.searchForOffsetOrEnd(file, to, limit.pos) // passes the batches whose offsets are too low
	if err != nil {
		return err
	}
	check := readCheck{segment: s, limit: limit.offset, offset: from}
	_, err = check.scan(file, first, max(first.pos, last.pos)+1, limit.pos)
	return err
}
