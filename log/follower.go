package log

import (
	"fmt"
	"sync/atomic"
)

// Follower changes a log as its leader dictates, under one leader epoch. Once Lead or Follow has been called again,
// every method fails with ErrNotFollower, so a late response of an earlier leader changes nothing.
type Follower struct {
	log      *Log
	epoch    int32
	ofMirror bool // see mirrorWriter

	expiredBelow atomic.Int64
}

// ExpireProducersBelow takes the leader's Log.ProducersExpiredBelow, so that the batches which are then appended below
// that offset do not bring their producers back.
func (f *Follower) ExpireProducersBelow(offset int64) { f.expiredBelow.Store(offset) }

// check is nil while f may change the log. Log.mu must be held.
func (f *Follower) check() error {
	switch role := &f.log.role; {
	case f.ofMirror && role.mirrorWriter != f:
		return ErrNotLeader
	case !f.ofMirror && role.follower != f:
		return ErrNotFollower
	}
	return f.log.writable()
}

// SetHighWatermark lets the high watermark rise to the leader's, as far as the log is durable. Call it only for a
// response that showed no divergence, after appending its records.
func (f *Follower) SetHighWatermark(leaders int64) error {
	l := f.log
	l.mu.Lock()
	err, raised := f.check(), false
	if err == nil {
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
	l.start.Store(start)
	return true, nil
}

// Truncate cuts the log so that it ends at or below offset; a batch that holds offset goes as a whole. Below the log
// start it is StartOver. Records below the high watermark are first copied aside. With nothing to cut, it only forgets
// leader epochs without records and does no I/O.
//
// prepare is called before any file changes, with the log locked. It must durably lower the log's checkpoints to floor
// and keep them there until Truncate returns. If it fails, the log stays as it was.
func (f *Follower) Truncate(offset int64, prepare func(floor int64) error) error {
	l := f.log
	if offset < 0 {
		return fmt.Errorf("%w: truncating to %d", ErrOffsetOutOfRange, offset)
	}
	if done, err := f.truncateEpochs(offset); done {
		return err
	}
	return l.change(f.check, func() error {
		if offset < l.localStart() {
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

// truncateEpochs is Truncate if no record has to go; otherwise it reports false.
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
	return f.log.change(f.check, func() error { return f.startOver(offset, prepare) })
}

// startOver runs inside Log.change.
func (f *Follower) startOver(offset int64, prepare func(floor int64) error) error {
	l := f.log
	// A crash can leave any number of the old segments, or none.
	if err := prepare(0); err != nil {
		return err
	}
	// Records below offset are those that the leader has deleted too.
	if from := max(offset, l.localStart()); from < l.HighWatermark() {
		if cut, err := l.cutPoint(from); err == nil {
			l.saveCommitted(cut)
		}
	}
	return l.offlineIf(l.startOver(offset))
}
