package log

import (
	"errors"
	"iter"
	"math"

	"gregor/internal/invariants"
	"gregor/log/batch"
)

// The leader of a mirror keeps its high watermark below the first COMMIT marker that has not been released, because the
// transaction may still lack records in other partitions. So what a failover cuts off was never committed, and the
// other replicas drop it like the tail of any earlier leader.

// hold is the part of the watermarks that only a mirror uses. Guarded by flushState.Mutex.
type hold struct {
	offset int64 // the high watermark does not pass it; NoLimit if nothing is held
	// provisional says that the log has not been searched for markers yet, so offset is just the high watermark.
	provisional bool
}

func noHold() hold { return hold{offset: NoLimit} }

// setHold reports whether the high watermark rose. flush must be locked.
func (l *Log) setHold(h hold) bool {
	if invariants.Enabled && h.offset < l.HighWatermark() {
		invariants.Failf("log %s: offset %d is held, but the high watermark is %d", l.Dir(), h.offset, l.HighWatermark())
	}
	l.flush.hold = h
	if h.provisional {
		l.heldAt.Store(NoLimit)
	} else {
		l.heldAt.Store(h.offset)
	}
	return l.raiseHigh()
}

// resetHold follows a change of the role or of Config.Mirror, and reports whether the high watermark rose. Log.mu and
// flush must be locked.
func (l *Log) resetHold() bool {
	if l.cfg.Load().Mirror && l.role.follower == nil {
		return l.setHold(hold{offset: l.HighWatermark(), provisional: true})
	}
	return l.setHold(noHold())
}

func (l *Log) currentHold() hold {
	l.flush.Lock()
	defer l.flush.Unlock()
	return l.flush.hold
}

// HeldAt returns the offset at which a mirror's high watermark waits for MirrorWriter.Release. It is NoLimit if there
// is none, or if the first Release has yet to tell. It takes no lock.
func (l *Log) HeldAt() int64 { return l.heldAt.Load() }

// HeldSegments returns how many segments follow the one in which the high watermark is held.
func (l *Log) HeldSegments() int {
	list := *l.list.Load()
	return len(list) - 1 - list.find(l.HeldAt())
}

// ReplicatedEnd returns what the high watermark would be if nothing were held. It takes no lock.
func (l *Log) ReplicatedEnd() int64 { return max(l.HighWatermark(), l.replicatedEnd.Load()) }

// holdStandsStill reports whether a mirror has not committed anything since the last Tick, although it has more. Its
// producers must not expire then, because they tell a restart that the log has transactions. Log.mu must be held.
func (l *Log) holdStandsStill() bool {
	before := l.highAtTick
	l.highAtTick = l.HighWatermark()
	return l.cfg.Load().Mirror && before == l.highAtTick && before < l.EndOffset()
}

// moveHold sets the hold of a writer that is still valid.
func (w *MirrorWriter) moveHold(offset int64) error {
	l := w.log
	l.mu.Lock()
	err, raised := w.follower.check(), false
	if err == nil && l.cfg.Load().Mirror {
		l.flush.Lock()
		raised = l.setHold(hold{offset: offset})
		l.flush.Unlock()
	}
	l.mu.Unlock()
	if raised {
		l.highRaised()
	}
	return err
}

// needsRelease reports whether b is a COMMIT marker of a coordinator. Those of a stop complete a decision that was
// taken for all partitions.
func needsRelease(b []byte) bool {
	if h, err := batch.ReadHeader(b); err != nil || !h.Control() {
		return false
	}
	m, ok := ReadMarker(b)
	return ok && m.Commit && m.Stop == nil
}

// Release lets the high watermark pass the COMMIT markers below point. After a restart or an election, it does not move
// at all before the first call. Release may be called concurrently with the other methods.
func (w *MirrorWriter) Release(point int64) error {
	w.appending.Lock()
	defer w.appending.Unlock()
	h := w.log.currentHold()
	if !h.provisional && point <= h.offset {
		return nil
	}
	// The hold goes to the end of the batch before the marker, where a truncation would end the log.
	at, next := max(point, w.log.HighWatermark(), h.offset, w.log.LocalStart()), int64(NoLimit)
	for e, err := range w.log.transactionHeaders(at, NoLimit) {
		if _, damaged := errors.AsType[*CorruptError](err); damaged {
			break // it is no reason to stop the copy, or to give up what follows
		}
		if err != nil {
			return err
		}
		if needsRelease(e.start) {
			next = at
			break
		}
		at = e.LastOffset + 1
	}
	return w.moveHold(next)
}

// Cut removes what is held, unless the stop with this id has begun, and reports whether it has removed anything.
// Followers notice that only under a later leader epoch, so a log that has any must not be appended to before that.
func (w *MirrorWriter) Cut(id [16]byte, truncate func(f *Follower, offset int64) error) (bool, error) {
	l := w.log
	at := l.HeldAt()
	if at >= l.EndOffset() {
		return false, nil
	}
	if earlier, _, err := w.earlierStop(id); err != nil || earlier.End > earlier.Fork {
		return false, err
	}
	if err := truncate(w.follower, at); err != nil {
		return false, err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if w.follower.check() != nil {
		return true, nil
	}
	if list, changed := l.epochs().assign(w.follower.epoch, l.EndOffset()); changed { // it may have begun above the cut
		l.setEpochsInMemory(list)
	}
	return true, nil
}

// UndecidedAtHold returns the transactions that began below the given offset, and that Cut would leave without their
// marker or remove. Their FirstOffset tells the two apart.
func (l *Log) UndecidedAtHold(below int64) (list []Transaction, _ error) {
	at := l.HeldAt()
	if at == NoLimit {
		for _, p := range l.OpenTransactions() {
			if p.TxnFirstOffset < below {
				list = append(list, Transaction{Producer{p.ProducerID, p.Epoch}, p.TxnFirstOffset})
			}
		}
		return list, nil
	}
	first := map[int64]Transaction{}
	for e, err := range l.transactionHeaders(l.LastStable(), max(at, below)) {
		if err != nil {
			return nil, err
		}
		id := e.TransactionalProducer
		switch _, open := first[id]; {
		case id < 0:
		case e.Control && e.BaseOffset < at:
			delete(first, id)
		case !e.Control && !open && e.BaseOffset < below:
			h, _ := batch.ReadHeader(e.start) // Slice.Headers has checked it
			first[id] = Transaction{Producer{id, h.ProducerEpoch}, e.BaseOffset}
		}
	}
	for _, t := range first {
		list = append(list, t)
	}
	return list, nil
}

// Transaction is the part of a transaction that one log has.
type Transaction struct {
	Producer
	FirstOffset int64
}

// transactionHeader is an entry of a log. If that belongs to a transaction, start has its header or its whole marker,
// until the next entry is read.
type transactionHeader struct {
	EntryHeader
	start []byte
}

// transactionHeaders yields all entries between two offsets, and ends after an error.
func (l *Log) transactionHeaders(from, to int64) iter.Seq2[transactionHeader, error] {
	return func(yield func(transactionHeader, error) bool) {
		for next := from; next < min(to, l.EndOffset()); {
			next = l.yieldSegment(next, to, yield)
		}
	}
}

// yieldSegment returns the offset with which to go on, or NoLimit.
func (l *Log) yieldSegment(from, to int64, yield func(transactionHeader, error) bool) (next int64) {
	slice, err := l.Fetch(FetchRequest{Offset: from, MaxBytes: math.MaxInt, Limit: ToLogEnd, MinOne: true})
	if err != nil {
		yield(transactionHeader{}, err)
		return NoLimit
	}
	defer slice.Release()
	next = NoLimit      // if only a gap is left
	var start [256]byte // holds any header, and a whole marker
	for entry, err := range slice.Headers() {
		if err == nil && entry.BaseOffset >= to {
			return NoLimit
		}
		e := transactionHeader{EntryHeader: entry}
		if err == nil && entry.TransactionalProducer >= 0 {
			e.start = start[:min(entry.Size, len(start))]
			if n, readErr := slice.File.ReadAt(e.start, entry.Pos); n < len(e.start) {
				err = readErr
			}
		}
		if !yield(e, err) || err != nil {
			return NoLimit
		}
		next = entry.LastOffset + 1
	}
	return next
}
