package log

import (
	"errors"
	"fmt"
	"math"

	"gregor/log/batch"
)

// wideGap is a gap in the offsets that no power cut can leave between two segments. Compaction on a leader can leave
// one so wide that the index of a follower's segment cannot span it.
const wideGap = 1 << 30

// Append writes the leader's batches as they are and returns how many bytes it took. Offsets may have gaps, batches may
// be empty, of any magic and larger than a segment. A last batch that is cut off is ignored. When Append returns, the
// batches are written but not durable: see Log.DurableEnd.
//
// After an error, the bytes taken are whole batches and nothing else is in the log. Errors: batch.ErrCorrupt for a
// wrong checksum or header, ErrOverlap, ErrNewerEpoch, ErrNotFollower, ErrNoSpace, ErrOffline and ErrClosed.
func (f *Follower) Append(records []byte) (int, error) { return f.append(records, false) }

// AppendDeferred is Append for a caller that has more to append, to any log, and then calls Log.Commit of each, even
// after an error. The batches may not become durable before that.
func (f *Follower) AppendDeferred(records []byte) (int, error) { return f.append(records, true) }

func (f *Follower) append(records []byte, deferred bool) (int, error) {
	l := f.log
	defer l.keepFileLimit()
	valid, rejected := f.verify(records) // without the lock, since it reads every byte
	for taken := 0; ; {
		n, err := f.appendRun(records[taken:valid], deferred)
		if err != nil {
			return taken, err
		}
		if n > 0 {
			l.appended(l.EndOffset(), deferred)
		}
		if taken += n; taken == valid {
			return taken, rejected
		}
	}
}

// verify returns the size of the whole, valid batches at the start of b, and what is wrong with the next one.
func (f *Follower) verify(b []byte) (valid int, err error) {
	// certain leaves out a last batch that follows a gap. If the next one overlaps it, its offset is likely damaged.
	for last, next, certain := int64(-1), f.log.EndOffset(), 0; ; {
		e, err := batch.ReadEntry(b[valid:])
		if err == nil {
			err = batch.Verify(b[valid:])
		}
		switch {
		case errors.Is(err, batch.ErrShort):
			return valid, nil
		case errors.Is(err, batch.ErrCorrupt):
			return valid, fmt.Errorf("at byte %d of the leader's records: %w", valid, err)
		case err != nil:
			return valid, fmt.Errorf("at byte %d of the leader's records: %w: %w", valid, batch.ErrCorrupt, err)
		case e.BaseOffset <= last:
			return certain, fmt.Errorf("%w: offset %d follows %d", ErrOverlap, e.BaseOffset, last)
		case e.LeaderEpoch > f.epoch:
			return valid, fmt.Errorf("%w: %d at offset %d, following under %d", ErrNewerEpoch, e.LeaderEpoch,
				e.BaseOffset, f.epoch)
		}
		if certain = valid; e.BaseOffset <= next {
			certain += e.Size
		}
		valid, last, next = valid+e.Size, e.LastOffset, e.LastOffset+1
	}
}

// entryAt reads the header of an entry that verify has accepted.
func entryAt(b []byte, pos int) batch.Entry {
	e, _ := batch.ReadEntry(b[pos:])
	return e
}

// appendRun writes, in one call, as many of the verified batches in b as go into one segment, and returns their size.
func (f *Follower) appendRun(b []byte, deferred bool) (int, error) {
	l := f.log
	var first batch.Entry
	if len(b) > 0 {
		first = entryAt(b, 0)
	}
	jump := first.LastOffset-l.EndOffset() > math.MaxInt32
	if jump {
		// Recovery accepts the gap that follows, so it could not tell if records before it were lost.
		if err := l.Flush(); err != nil {
			return 0, err
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if err := f.check(); err != nil || len(b) == 0 {
		return 0, err
	}
	if end := l.EndOffset(); first.BaseOffset < end {
		return 0, fmt.Errorf("%w: a batch begins at offset %d, the log ends at %d", ErrOverlap, first.BaseOffset, end)
	}
	now := l.now().UnixMilli()
	s, err := l.list.Load().active(), error(nil)
	if jump {
		s, err = l.rollAt(s, first.BaseOffset)
	} else if s.rollDue(&first, now) {
		s, err = l.roll(s)
	} else {
		err = s.openForWrite()
	}
	if err != nil {
		return 0, err
	}
	size, epochs := s.planRun(b, l.epochs(), now)
	if err := l.writeAtEnd(s, b[:size]); err != nil {
		return 0, err
	}
	if err := l.setEpochs(epochs); err != nil {
		return 0, l.takeBack(s, err)
	}
	f.accountRun(s, b[:size], now, deferred)
	return size, nil
}

// planRun returns how many bytes of b go into s before a roll may be due, at least the first batch, and the leader
// epochs with those batches. Log.mu must be held.
func (s *segment) planRun(b []byte, epochs epochList, now int64) (size int, _ epochList) {
	cfg := s.log.cfg.Load()
	pos, w := s.size.Load(), s.writer
	indexRoom := s.indexRoom(cfg.SegmentIndexBytes)
	for size < len(b) {
		e := entryAt(b, size)
		if size > 0 && (indexRoom <= 0 || !s.fits(e.LastOffset) || w.exceeds(cfg, pos, &e, now)) {
			break
		}
		if pos == 0 {
			w.firstTime = e.MaxTimestamp
		}
		if w.sinceIndex > cfg.IndexIntervalBytes {
			w.sinceIndex = 0
			indexRoom--
		}
		w.sinceIndex += e.Size
		pos, size = pos+int64(e.Size), size+e.Size
		epochs = epochs.follow(&e)
	}
	return size, epochs
}

// accountRun adds the batches in b, which are written at the end of s, to the indexes and the producer state, and
// publishes the new end. Log.mu must be held.
func (f *Follower) accountRun(s *segment, b []byte, now int64, deferred bool) {
	l, expiredBelow := f.log, f.expiredBelow.Load()
	end := mark{segment: s.base, pos: s.size.Load()}
	for at := 0; at < len(b); {
		e := entryAt(b, at)
		s.account(end.pos, &e)
		// Not beyond this batch: should the log lead before it has caught up, the later offsets get new records.
		l.producers.ExpireBelow(min(expiredBelow, e.LastOffset+1))
		if e.Magic == 2 {
			l.rememberFollowed(s, b[at:at+e.Size], now)
		}
		at += e.Size
		end.offset, end.pos = e.LastOffset+1, end.pos+int64(e.Size)
		l.noteBatchEnd(end)
	}
	l.publishProducers()
	l.changed = true
	l.snapshots.since += int64(len(b))
	l.publishEnd(s, end, b, deferred)
}

// rememberFollowed updates the producer state and the transaction index with a batch. Log.mu must be held.
func (l *Log) rememberFollowed(s *segment, b []byte, now int64) {
	h, err := batch.ReadHeader(b)
	switch {
	case err != nil || h.ProducerID < 0:
	case !h.Control():
		l.remember(&h, now)
	default:
		if marker, ok := l.markerIn(b, &h); ok {
			l.rememberMarker(s, marker, h.BaseOffset, now)
		}
	}
}
