package log

import (
	"errors"
	"fmt"
	"io"
	"math"

	"gregor/log/batch"
	"gregor/log/vfs"
)

// readCheck checks the batches of one read. It verifies their checksums, which many clients do not, and compares their
// offsets with those of their neighbours. No checksum covers a base offset, and a consumer would mistake a wrong one
// for a gap left by compaction.
type readCheck struct {
	segment *segment
	limit   int64 // all offsets of the segment are lower
	offset  int64 // the offset that was asked for
	bytes   int   // how much to check beyond the start of the first batch
	verify  bool  // check the checksums too
	minOne  bool  // the first batch is sent even if it exceeds bytes
}

// run returns the position at which a read from first up to position end must stop, which is lower if there is damage.
// It fails if first is damaged, or may be the wrong batch.
func (c readCheck) run(file vfs.File, first entryPosition, end int64) (intact int64, err error) {
	s := c.segment
	untrusted := s.untrustedEnd()
	if untrusted == 0 || first.pos > untrusted {
		return end, nil
	}
	to := min(first.pos+max(min(int64(c.bytes), end-first.pos), 1), untrusted)
	c.verify = c.verify && first.size > 0 && (first.size <= c.bytes || c.minOne) // nobody can use a part of a batch
	known, found := s.checked.at(first.pos)
	if found && known.from == first.pos && first.pos > 0 && first.offset > c.offset {
		known = checkedRange{} // only the batch before the range can show whether the gap is real
	}
	if known.to >= to {
		return end, nil
	}
	size := s.size.Load()
	// No batch follows the last of the log, so only the log end shows that its offset is too high.
	if last := s.log.end.load(); last.segment == s.base && last.pos > first.pos && s.log.list.Load().active() == s {
		size, c.limit = last.pos, last.offset
	}
	if intact, err = c.scan(file, first, known, to, size); intact <= first.pos {
		return 0, err
	}
	return min(intact, end), nil
}

// scan reports and returns the first damage between first and position to. If there is none, end is math.MaxInt64.
// It resumes after known, unless that is zero.
func (c readCheck) scan(
	file vfs.File, first entryPosition, known checkedRange, to, size int64,
) (end int64, err error) {
	s := c.segment
	chunks := &s.log.handles.chunks
	buf := chunks.get()
	defer chunks.put(buf)
	scan := scanner{file: file, pos: known.to, end: size, buf: buf.b}
	from := known.to
	if from == 0 {
		start, _ := s.lookup(c.offset-1, size) // without an index, it is the start of the segment
		start = max(start, s.seekPoints.Load().floor(c.offset).pos)
		scan.pos, from = min(start, first.pos), first.pos
	} else if from > size { // a truncation, after which the read is repeated
		return math.MaxInt64, nil
	}
	if end, err = c.walk(&scan, first, known.last, from, to); err == nil || end >= to && end > first.pos {
		return math.MaxInt64, nil
	}
	scan.pos = end
	return end, s.damaged(&scan, err)
}

// walk returns the first damage that affects the positions [from, to). It begins before them, because the search passes
// a batch whose offset is too low. It ends after them, because an offset that is too high shows only in the next batch.
// last is the batch before the scanner's position. It is zero if that is not known, as it is after damage.
func (c readCheck) walk(
	scan *scanner, first entryPosition, last verifiedBatch, from, to int64,
) (pos int64, damage error) {
	intactFrom := from
	for {
		at, before, floor := scan.pos, last, c.segment.base
		if last.Size > 0 {
			floor = last.LastOffset + 1
		}
		c.prepare(scan, first, from, to)
		err := scan.next()
		e := &scan.entry
		var misplaced error
		if err == nil {
			misplaced = checkPlace(e, floor, c.limit)
		}
		if err == nil && misplaced == nil && scan.pos == from {
			misplaced = c.checkPassed(scan, first)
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
				intactFrom = max(scan.pos, from)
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
			if c.verify && intactFrom < at {
				c.segment.checked.add(checkedRange{from: intactFrom, to: at, last: before})
			}
			return at, nil
		}
	}
}

// prepare sets how the scanner reads its next batch. Those outside [from, to) are needed only for their headers.
func (c readCheck) prepare(scan *scanner, first entryPosition, from, to int64) {
	inside := from <= scan.pos && scan.pos < to
	scan.verify = c.verify && inside
	scan.aheadTo = scan.pos + 1
	// Jumping from header to header would take more reads, and defeat the kernel's read-ahead.
	if scan.verify || first.size < blockBytes || (inside && first.size < chunkBytes) {
		scan.aheadTo = to
	}
}

// checkPassed verifies the scanner's batch, which is the last that the search has passed, if a gap follows it. Its
// count of offsets may be too low, which only the checksum shows.
func (c readCheck) checkPassed(scan *scanner, first entryPosition) error {
	if !c.verify || first.offset <= c.offset || scan.entry.Magic < 2 {
		return nil
	}
	return scan.check(scan.at, scan.entry.Size)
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
	if pos >= s.untrustedEnd() {
		return nil
	}
	if known, _ := s.checked.at(pos); known.from < pos && pos < known.to {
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
	_, err = check.scan(file, first, checkedRange{}, max(first.pos, last.pos)+1, limit.pos)
	return err
}
