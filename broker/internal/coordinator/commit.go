package coordinator

import (
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/kafkaerr"
	"gregor/log"
)

// A write that is in the log stays in flight until it is committed or the leadership ends, however long that takes.
// Requests time out, but a machine must never be told that such a write has failed: it would go on without a record
// that the next high watermark commits and the next leader replays.

// Waiter waits for the outcome of a write.
type Waiter interface {
	// Stored reports that a write is committed, or why not. The runtime's goroutine calls it in write order.
	Stored(seq uint64, err *kerr.Error)
}

// write is an append that is not known to be committed yet.
type write struct {
	waiter   Waiter
	seq      uint64
	appended log.Appended
	err      error // of the append, or why it will not be committed under this leadership
}

// HasMoved reports whether a write has failed only because this broker no longer leads the partition.
func HasMoved(err error) bool {
	code := kafkaerr.Of(err)
	return code == kerr.NotCoordinator || code == kerr.NotLeaderForPartition
}

// Track tells w when an append is committed. If the append failed with err, w is told that, after the outcome of the
// earlier writes.
func (l *Log) Track(w Waiter, seq uint64, a log.Appended, err error) {
	l.mu.Lock()
	l.inFlight = append(l.inFlight, write{waiter: w, seq: seq, appended: a, err: err})
	due := !l.watching && l.watch() || l.Resigned()
	l.mu.Unlock()
	if due {
		l.Wake()
	}
}

// watch asks for a Wake when the oldest write has an outcome. It reports true if it has one already. l.mu must be held.
func (l *Log) watch() bool {
	oldest := &l.inFlight[0]
	if oldest.err == nil {
		l.Partition.Log.Watch(l, oldest.appended.LastOffset+1, log.ToHighWatermark)
	}
	l.watching = !l.settle(oldest) // after Watch, so that an end of the leadership between them is not missed
	return !l.watching
}

// settle reports whether a write has an outcome, and sets its error if it has failed.
func (l *Log) settle(w *write) bool {
	if w.err != nil {
		return true
	}
	committed, err := l.Partition.Committed(w.appended)
	switch {
	case committed:
	case l.Resigned():
		w.err = kerr.NotCoordinator
	case err == nil, errors.Is(err, kerr.NotEnoughReplicasAfterAppend):
		return false
	default:
		w.err = err
	}
	return true
}

// Wake implements log.Waiter.
func (l *Log) Wake() {
	l.loop.mu.Lock()
	l.loop.ready = append(l.loop.ready, l)
	l.loop.mu.Unlock()
	l.loop.wakeups.Wake()
}

// complete reports the writes that have an outcome, oldest first, and watches for the next.
func (l *Log) complete() {
	for done := l.takeSettled(); len(done) > 0; done = l.takeSettled() {
		for i := range done {
			err := kafkaerr.Of(done[i].err)
			if HasMoved(done[i].err) {
				err = kerr.NotCoordinator
			}
			done[i].waiter.Stored(done[i].seq, err)
		}
	}
}

// takeSettled removes the writes that have an outcome. If it returns none, the remaining writes are being watched.
func (l *Log) takeSettled() []write {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.watching = false
	n := 0
	for n < len(l.inFlight) && l.settle(&l.inFlight[n]) {
		n++
	}
	if n == 0 && len(l.inFlight) > 0 && l.watch() {
		n = 1
	}
	if n > 0 && l.inFlight[0].err != nil {
		l.Partition.Log.Unwatch(l) // the high watermark may never get there
	}
	done := l.inFlight[:n:n]
	if l.inFlight = l.inFlight[n:]; len(l.inFlight) == 0 {
		l.inFlight = nil
	}
	return done
}
