package wire

import (
	"sync/atomic"
	"time"
)

const (
	// shortWaitGap is the longest time between two responses to long polls after which the next wait counts as short.
	shortWaitGap = 20 * time.Millisecond
	// shortWaitLimit is how long a connection may leave its socket unwatched, and so how late it may notice a hangup.
	shortWaitLimit = 80 * time.Millisecond
)

// shortWait lets the fetches of a client at the end of a busy partition wait on a channel. A wait in the socket also
// notices a hangup, but costs a system call and a timer, and setting a timer wakes another thread. Here one timer
// serves many fetches. A fetch that outlasts it goes on waiting in the socket.
type shortWait struct {
	parked    atomic.Bool // as conn.parked; whoever else clears it sends on signal
	signal    chan struct{}
	timer     *time.Timer // wakes the connection at until
	until     time.Time
	responded time.Time
}

// noteResponse records that a long poll has ended. Only this postpones the timer, so that wakes without a response
// cannot hide a hangup.
func (w *shortWait) noteResponse(now time.Time, wake func()) {
	previous := w.responded
	w.responded = now
	if now.Sub(previous) > shortWaitGap || w.until.Sub(now) > shortWaitLimit/2 {
		return
	}
	w.until = now.Add(shortWaitLimit)
	if w.timer != nil {
		w.timer.Reset(shortWaitLimit)
		return
	}
	w.signal = make(chan struct{}, 1)
	w.timer = time.AfterFunc(shortWaitLimit, wake)
}

// interrupt ends the wait, if there is one. It never blocks, because each wait takes the signal that was sent for it.
func (w *shortWait) interrupt() {
	if w.parked.CompareAndSwap(true, false) {
		w.signal <- struct{}{}
	}
}

// wait blocks until interrupt, unless woken is set. See conn.wake for why no wake is lost.
func (w *shortWait) wait(woken *atomic.Bool) {
	w.parked.Store(true)
	if woken.Load() && w.parked.CompareAndSwap(true, false) {
		return
	}
	<-w.signal
}

func (w *shortWait) stop() {
	if w.timer != nil {
		w.timer.Stop()
	}
}

// expectsShortWait reports whether the connection waits only for a fetch, and its timer comes before that is due.
func (c *conn) expectsShortWait(now time.Time) bool {
	q, until := &c.answers, c.short.until
	return q.blocked && q.key == keyFetch && now.Before(until) && until.Before(q.front().deadline)
}
