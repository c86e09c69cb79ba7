package sharefetch

import (
	"sync"
	"sync/atomic"
)

// queue holds the requests that wait for one share partition, oldest first. It has a lock of its own because the log
// wakes it, and must not wait for the share partition. The zero value is ready to use.
//
// A waiter that is woken leaves the queue and has the turn. Whether or not it acquires records, it must then call
// sharePartition.dispatch, which wakes the next one or watches the log again.
type queue struct {
	mu          sync.Mutex
	first, last *waiter
	holders     int
}

// waiter is the place of a request in one queue.
type waiter struct {
	wake func() // wakes the request's connection, and never blocks
	turn atomic.Bool

	// These are guarded by queue.mu.
	queued     bool
	holder     bool // its member holds records, and it is to be woken when the window is full
	prev, next *waiter
}

func (q *queue) empty() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.first == nil
}

// add queues w. One that had the turn in vain gets its place at the front back.
func (q *queue) add(w *waiter, front, holder bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if w.holder = holder; holder {
		q.holders++
	}
	w.queued, w.prev, w.next = true, q.last, nil
	if front {
		w.prev, w.next = nil, q.first
	}
	*q.linkTo(w), *q.linkBackTo(w) = w, w
}

// remove takes w out of the queue, and reports whether it had the turn.
func (q *queue) remove(w *waiter) (hadTurn bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if w.queued {
		q.unlink(w)
	}
	return w.turn.Swap(false)
}

// Wake gives the turn to the first waiter. It implements log.Waiter.
func (q *queue) Wake() {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.first != nil {
		q.giveTurn(q.first)
	}
}

// wakeHolders gives the turn to all waiters that were added as holders.
func (q *queue) wakeHolders() {
	q.mu.Lock()
	defer q.mu.Unlock()
	for w := q.first; q.holders > 0; {
		next := w.next
		if w.holder {
			q.giveTurn(w)
		}
		w = next
	}
}

func (q *queue) giveTurn(w *waiter) {
	q.unlink(w)
	w.turn.Store(true)
	w.wake()
}

func (q *queue) unlink(w *waiter) {
	if w.holder {
		q.holders--
	}
	*q.linkTo(w), *q.linkBackTo(w) = w.next, w.prev
	w.queued, w.prev, w.next = false, nil, nil
}

func (q *queue) linkTo(w *waiter) **waiter {
	if w.prev == nil {
		return &q.first
	}
	return &w.prev.next
}

func (q *queue) linkBackTo(w *waiter) **waiter {
	if w.next == nil {
		return &q.last
	}
	return &w.next.prev
}
