package log

import (
	"errors"
	"fmt"
	"math"
	"sync/atomic"

	"gregor/internal/invariants"
	"gregor/log/batch"
)

// Follower applies a leader's changes to a log, under one leader epoch. After the next Lead or Follow, every method
// fails with ErrNotFollower, so a late response of an earlier leader changes nothing.
type Follower struct {
	log      *Log
	epoch    int32
	ofMirror bool // see MirrorWriter

	expiredBelow atomic.Int64

	appendedAt int64 // the time of the last append since SetHighWatermark, or 0; guarded by Log.mu
}

// ExpireProducersBelow takes the leader's Log.ProducersExpiredBelow, so that the batches which are then appended below
// that offset do not bring their producers back.
func (f *Follower) ExpireProducersBelow(offset int64) { f.expiredBelow.Store(offset) }

// check returns an error unless f may change the log. Log.mu must be held.
func (f *Follower) check() error {
	switch role := &f.log.role; {
	case f.ofMirror && role.mirrorWriter != f:
		return ErrNotLeader
	case !f.ofMirror && role.follower != f:
		return ErrNotFollower
	}
	return f.log.writable()
}

func (f *Follower) lockAndCheck() error {
	f.log.mu.Lock()
	defer f.log.mu.Unlock()
	return f.check()
}

// SetHighWatermark lets the high watermark rise to the leader's, as far as the log is durable. Call it only for a
// response that showed no divergence, after appending its records.
func (f *Follower) SetHighWatermark(leaders int64) error {
	l := f.log
	l.mu.Lock()
	err, raised := f.check(), false
	if err == nil {
		// The leader is still waiting for these records, so they were written just now, whatever their timestamps.
		if f.appendedAt != 0 && leaders < l.EndOffset() {
			l.lastWrite.Store(f.appendedAt)
		}
		f.appendedAt = 0
		l.flush.Lock()
		raised = l.setLimit(min(leaders, l.EndOffset()))
		l.flush.Unlock()
	}
	l.mu.Unlock()
	if raised {
		l.highRaised()
	}
	return err
}

// MoveStart raises the log start offset to the leader's, at most to the high watermark, and reports whether it moved.
// As with Log.MoveStart, the caller checkpoints it.
func (f *Follower) MoveStart(leaders int64) (moved bool, err error) {
	l := f.log
	l.mu.Lock()
	defer l.mu.Unlock()
	start := min(leaders, l.HighWatermark())
	if err := f.check(); err != nil || start <= l.StartOffset() {
		return false, err
	}
	l.raiseStart(start)
	return true, nil
}

// Truncate removes the records from offset on, including the whole batch that holds offset. Below the log start it is
// StartOver. Records below the high watermark are first copied aside. If no record is removed, it only drops the leader
// epochs without records and does no I/O.
//
// prepare is called before any file changes, with the log locked. It must durably lower the log's checkpoints to floor
// and keep them there until Truncate returns. If it fails, the log is unchanged.
func (f *Follower) Truncate(offset int64, prepare func(floor int64) error) error {
	l := f.log
	if offset < 0 {
		return fmt.Errorf("%w: truncating to %d", ErrOffsetOutOfRange, offset)
	}
	if done, err := f.truncateEpochs(offset); done {
		return err
	}
	return l.changeFiles(f.check, func() error {
		if offset < l.LocalStart() {
			// The log start must not rise: should this replica lead, the remote records below it would be deleted.
			return f.startOver(min(offset, l.StartOffset()), prepare)
		}
		cut, err := l.cutPoint(offset)
		if err != nil {
			return err
		}
		if err := prepare(cut.offset); err != nil {
			return err
		}
		if err := l.reserveCut(cut); err != nil {
			return err
		}
		l.saveCommitted(cut)
		return l.offlineIf(l.truncate(cut))
	})
}

// truncateEpochs handles a Truncate that removes no record, and reports whether this was one.
func (f *Follower) truncateEpochs(offset int64) (done bool, err error) {
	l := f.log
	l.mu.Lock()
	defer l.mu.Unlock()
	if err := f.check(); err != nil || offset < l.EndOffset() {
		return err != nil, err
	}
	if list := l.epochs().truncateEnd(l.EndOffset()); len(list) < len(l.epochs()) {
		l.setEpochsInMemory(list)
	}
	return true, nil
}

// StartOver deletes all records and continues at offset. prepare is as for Truncate.
func (f *Follower) StartOver(offset int64, prepare func(floor int64) error) error {
	if offset < 0 {
		return fmt.Errorf("%w: starting at %d", ErrOffsetOutOfRange, offset)
	}
	return f.log.changeFiles(f.check, func() error { return f.startOver(offset, prepare) })
}

// startOver runs inside changeFiles.
func (f *Follower) startOver(offset int64, prepare func(floor int64) error) error {
	l := f.log
	// A crash can leave any number of the old segments, or none.
	if err := prepare(0); err != nil {
		return err
	}
	// The leader has deleted the records below offset too, so they need no copy.
	if from := max(offset, l.LocalStart()); from < l.HighWatermark() {
		if cut, err := l.cutPoint(from); err == nil {
			l.saveCommitted(cut)
		}
	}
	return l.offlineIf(l.startOver(offset))
}

// wideGap is a gap in the offsets that no power cut can leave between two segments. Compaction on a leader can leave
// one so wide that the index of a follower's segment cannot span it.
const wideGap = 1 << 30

// CopyOptions say how the batches of Follower.Append become durable. At most one is set.
type CopyOptions struct {
	// Deferred is for a caller that appends to several logs and then calls Log.Commit on each, even after an error. The
	// batches need not become durable before that.
	Deferred bool
	// Backlog is for records that no acknowledgement waits for. The append may wait for the disk.
	Backlog bool
}

// Append writes the leader's batches unchanged and returns how many bytes it appended. Offsets may have gaps, and
// batches may be empty, of any magic and larger than a segment. A partial last batch is ignored. On return the batches
// are written but not yet durable; see Log.DurableEnd.
//
// After an error, the log has exactly the returned bytes, which are whole batches. The errors are batch.ErrCorrupt for
// a wrong checksum or header, ErrOverlap, ErrNewerEpoch, ErrNotFollower, ErrNoSpace, ErrOffline and ErrClosed.
func (f *Follower) Append(records []byte, o CopyOptions) (int, error) {
	bulk := o.Backlog && len(records) >= invariants.Threshold("bulk-append", bulkAppendBytes, 1<<10)
	mode := syncMode{deferred: o.Deferred, bulk: bulk}
	l := f.log
	defer l.keepFileLimit()
	valid, rejected := f.verify(records) // without the lock, since it reads every byte
	for taken := 0; ; {
		n, err := f.appendRun(records[taken:valid], mode)
		if err != nil {
			return taken, err
		}
		if n > 0 && mode.bulk {
			f.writeBackInTurn(n)
		}
		switch {
		case n == 0:
		case l.isUnsyncedSkip(records[taken:valid]):
			l.raiseDurableToEnd()
			l.waiters.wake(atEnd, l.EndOffset())
		default:
			l.appended(l.EndOffset(), mode.deferred)
		}
		if taken += n; taken == valid {
			return taken, rejected
		}
	}
}

// isUnsyncedSkip reports whether the verified batches in b only skip offsets, in a log with FlushMessages above 1. They
// request no sync, because they are no messages. After a power cut, thousands of logs skip offsets at once, and each
// would sync all files of a roll while the others wait to be written.
func (l *Log) isUnsyncedSkip(b []byte) bool {
	if len(b) != batch.HeaderSize || l.cfg.Load().FlushMessages == 1 {
		return false
	}
	e := entryAt(b, 0)
	return skipsOffsets(&e)
}

// verify returns the size of the whole, valid batches at the start of b, and what is wrong with the next one.
func (f *Follower) verify(b []byte) (valid int, err error) {
	// certain is valid without a last batch that follows a gap. If the next overlaps it, its offset is likely damaged.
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
func (f *Follower) appendRun(b []byte, mode syncMode) (int, error) {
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
	switch {
	case jump:
		s, err = l.rollAt(s, first.BaseOffset)
	case !s.rollDue(&first, now):
		err = s.openForWrite()
	case l.isUnsyncedSkip(b):
		s, err = l.beginSegment(s, l.EndOffset())
	default:
		s, err = l.roll(s)
	}
	if err != nil {
		return 0, err
	}
	size, epochs := s.planRun(b, l.epochs(), now)
	if err := l.writeAtEnd(s, b[:size], nil); err != nil {
		return 0, err
	}
	if err := l.setEpochs(epochs); err != nil {
		return 0, l.undoWrite(s, err)
	}
	f.accountRun(s, b[:size], now, mode)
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
func (f *Follower) accountRun(s *segment, b []byte, now int64, mode syncMode) {
	l, expiredBelow := f.log, f.expiredBelow.Load()
	written := l.lastWrite.Load()
	end := logPosition{segment: s.base, pos: s.size.Load()}
	for at := 0; at < len(b); {
		e := entryAt(b, at)
		s.addToIndexes(end.pos, &e)
		// A replica that catches up cannot tell an old write from a backfill of old timestamps.
		written = min(now, e.MaxTimestamp)
		if written < now-copySlackMs {
			written = noTime
		}
		// Stop at this batch: if the replica leads before it has caught up, later offsets get new records.
		l.producers.ExpireBelow(min(expiredBelow, e.LastOffset+1))
		if e.Magic == 2 {
			l.trackReplicated(s, b[at:at+e.Size], now)
		}
		at += e.Size
		end.offset, end.pos = e.LastOffset+1, end.pos+int64(e.Size)
		l.noteBatchEnd(end)
	}
	if f.ofMirror {
		written = now // this replica is the leader
	}
	l.lastWrite.Store(written)
	f.appendedAt = now
	l.publishProducers()
	l.changed = true
	l.snapshots.since += int64(len(b))
	l.publishEnd(s, end, b, mode)
}

// trackReplicated updates the producer state and the transaction index with a batch. Log.mu must be held.
func (l *Log) trackReplicated(s *segment, b []byte, now int64) {
	h, err := batch.ReadHeader(b)
	switch {
	case err != nil || h.ProducerID < 0:
	case !h.Control():
		l.trackProducer(&h, now)
	default:
		if marker, ok := l.markerIn(b, &h); ok {
			l.trackMarker(s, marker, h.BaseOffset, now)
		}
	}
}
