package budget

import (
	"sync"
	"sync/atomic"

	"gregor/internal/invariants"
)

// Budget bounds the memory that requests hold together. Set Limit before the first use.
type Budget struct {
	Limit   int64
	used    atomic.Int64
	waiting atomic.Int32 // length of queue, plus acquirers about to join it

	mu      sync.Mutex // guards what follows and the waiters in it
	queue   []*Waiter  // first come, first served
	favored *Waiter    // may overdraw; nil only while the queue is empty
}

// Waiter is a request's place in the queue of a budget.
type Waiter struct {
	size    int64
	granted bool   // size was taken for it and it does not know yet
	favored bool   // changes only while it asks or waits, so that its owner may read it without the lock when it does not wait
	Wake    func() // called under the lock of the budget, so it must not block
}

// take reserves n if they are left.
func (b *Budget) take(n int64) bool {
	for {
		used := b.used.Load()
		if used+n > b.Limit {
			return false
		}
		if b.used.CompareAndSwap(used, used+n) {
			return true
		}
	}
}

// Used returns the bytes that are reserved.
func (b *Budget) Used() int64 { return b.used.Load() }

// Waiting returns the number of requests that wait.
func (b *Budget) Waiting() int32 { return b.waiting.Load() }

// Size returns the bytes that w waits for, or was last granted.
func (w *Waiter) Size() int64 { return w.size }

// Favored reports whether w may exceed the limit. Its owner may ask while it does not wait.
func (w *Waiter) Favored() bool { return w.favored }

// Take reserves n bytes if they are left and no request waits.
func (b *Budget) Take(n int64) bool { return b.waiting.Load() == 0 && b.take(n) }

// Try reserves n bytes if that can be done without waiting. It gives way to requests that wait.
func (b *Budget) Try(w *Waiter, n int64) bool {
	if w.favored {
		b.used.Add(n)
		return true
	}
	return b.Take(n)
}

// Acquire reserves n bytes, or queues w and returns false; w.Wake is called when the bytes were granted.
//
// No grant is lost between acquire and release: acquire raises waiting before it looks at used for the last time,
// release lowers used before it looks at waiting. Whichever comes second sees the other.
func (b *Budget) Acquire(w *Waiter, n int64) bool {
	if b.Try(w, n) {
		return true
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.waiting.Add(1)
	if len(b.queue) == 0 && b.admit(w, n) {
		b.waiting.Add(-1)
		return true
	}
	w.size, w.granted = n, false
	b.queue = append(b.queue, w)
	if invariants.Enabled {
		b.assertProgress()
	}
	return false
}

// admit reserves n bytes for w, which is the first in line. If they are not left and no request is favored, w is from
// now on. mu is held.
func (b *Budget) admit(w *Waiter, n int64) bool {
	if b.take(n) {
		return true
	}
	if b.favored != nil {
		return false
	}
	b.favored, w.favored = w, true
	b.used.Add(n)
	return true
}

// Release gives n bytes back and grants what has become possible.
func (b *Budget) Release(n int64) {
	b.giveBack(n)
	if b.waiting.Load() == 0 {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.grant()
}

func (b *Budget) giveBack(n int64) {
	used := b.used.Add(-n)
	if invariants.Enabled {
		assertReleased(n, used)
	}
}

// grant serves the queue as far as possible. mu is held.
func (b *Budget) grant() {
	for len(b.queue) > 0 && b.admit(b.queue[0], b.queue[0].size) {
		w := b.queue[0]
		b.queue[0] = nil
		b.queue = b.queue[1:]
		w.granted = true
		b.waiting.Add(-1)
		w.Wake()
	}
	if invariants.Enabled {
		b.assertProgress()
	}
}

// Granted reports whether the bytes that w waits for are its own now. It says so once.
func (b *Budget) Granted(w *Waiter) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	granted := w.granted
	w.granted = false
	return granted
}

// Leave ends what w has to do with the budget: it waits no more, gives back what it was granted and does not know of,
// and is not favored any more. What it did know of must have been released before.
func (b *Budget) Leave(w *Waiter) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for i, q := range b.queue {
		if q == w {
			b.queue = append(b.queue[:i], b.queue[i+1:]...)
			b.waiting.Add(-1)
			break
		}
	}
	if w.granted {
		b.giveBack(w.size)
	}
	if b.favored == w {
		b.favored = nil
	}
	w.granted, w.favored = false, false
	b.grant()
}
