package log

import (
	"math"
	"sync"
	"sync/atomic"
)

// Watch registers w for one Wake when Readable(limit) reaches offset. w is also woken by WakeAll, by a truncation, and
// when the log goes offline or is closed. Watch returns true, without registering w, if the offset is reached already
// or the log is offline or closed. Watching again replaces w's earlier registration with this log.
func (l *Log) Watch(w Waiter, offset int64, limit ReadLimit) bool {
	if !l.reached(offset, limit) {
		l.waiters.add(w, offset, limit)
		// A change just before add did not wake w, so check again.
		if !l.reached(offset, limit) {
			return false
		}
	}
	l.waiters.remove(w)
	return true
}

// Waiter is woken once for each Watch. Wake must not block. A Wake may race with Unwatch or with a Watch that returns
// true, so the waiter must check its condition again. Implementations must be comparable.
type Waiter interface{ Wake() }

// Signal is a Waiter for a goroutine that blocks. It needs a capacity of one.
type Signal chan struct{}

// Wake implements Waiter.
func (s Signal) Wake() {
	select {
	case s <- struct{}{}:
	default:
	}
}

// Unwatch cancels the registration of w.
func (l *Log) Unwatch(w Waiter) { l.waiters.remove(w) }

// WakeAll wakes every waiter after a change that Watch cannot wait for, such as a new log start offset or leader.
func (l *Log) WakeAll() { l.waiters.wakeAll() }

func (l *Log) reached(offset int64, limit ReadLimit) bool {
	return l.Readable(limit) >= offset || l.writable() != nil
}

// Readable returns the offset that limit stands for.
func (l *Log) Readable(limit ReadLimit) int64 {
	switch limit {
	case ToLogEnd:
		return l.EndOffset()
	case ToDurableEnd:
		return l.DurableEnd()
	case ToLastStable:
		return l.LastStable()
	default:
		return l.HighWatermark()
	}
}

// Queues of waiters, one for each ReadLimit.
const (
	atHigh    = int(ToHighWatermark)
	atStable  = int(ToLastStable)
	atEnd     = int(ToLogEnd)
	atDurable = int(ToDurableEnd)
	queues    = 4
)

// waiters keeps a log's waiters in one min-heap by offset for each ReadLimit, so that an advance costs only as much as
// the waiters that it wakes. Its lock is a leaf, and Wake is never called under it.
type waiters struct {
	// least is the smallest awaited offset, or MaxInt64. It lets most advances return without taking the lock.
	least [queues]atomic.Int64

	mu    sync.Mutex
	heaps [queues][]*waiting
	by    map[Waiter]*waiting
	spare *waiting // free list, linked by next
	woken []Waiter // reused by wake; nil while in use
}

// waiting is a registered waiter.
type waiting struct {
	waiter Waiter
	offset int64
	queue  int
	at     int // in its heap
	next   *waiting
}

func (ws *waiters) init() {
	for q := range ws.least {
		ws.least[q].Store(math.MaxInt64)
	}
}

func (ws *waiters) add(w Waiter, offset int64, limit ReadLimit) {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	if n, ok := ws.by[w]; ok {
		ws.take(n)
	}
	n := ws.spare
	if n == nil {
		n = new(waiting)
	} else {
		ws.spare = n.next
	}
	*n = waiting{waiter: w, offset: offset, queue: int(limit), at: len(ws.heaps[limit])}
	if ws.by == nil {
		ws.by = make(map[Waiter]*waiting)
	}
	ws.by[w] = n
	ws.heaps[n.queue] = append(ws.heaps[n.queue], n)
	ws.up(n)
	ws.publish(n.queue)
}

func (ws *waiters) remove(w Waiter) {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	if n, ok := ws.by[w]; ok {
		ws.take(n)
	}
}

// wake wakes the waiters of a queue whose offset is at most offset.
func (ws *waiters) wake(queue int, offset int64) {
	if ws.least[queue].Load() > offset {
		return
	}
	ws.mu.Lock()
	woken := ws.woken[:0]
	ws.woken = nil
	for h := ws.heaps[queue]; len(h) > 0 && h[0].offset <= offset; h = ws.heaps[queue] {
		woken = append(woken, h[0].waiter)
		ws.take(h[0])
	}
	ws.mu.Unlock()
	ws.call(woken)
}

func (ws *waiters) wakeAll() {
	for q := range queues {
		ws.wake(q, math.MaxInt64)
	}
}

// call wakes the waiters without the lock, and keeps the slice for reuse.
func (ws *waiters) call(woken []Waiter) {
	for _, w := range woken {
		w.Wake()
	}
	clear(woken)
	ws.mu.Lock()
	ws.woken = woken
	ws.mu.Unlock()
}

// take removes n. mu must be held.
func (ws *waiters) take(n *waiting) {
	h := ws.heaps[n.queue]
	last := h[len(h)-1]
	h[len(h)-1] = nil
	ws.heaps[n.queue] = h[:len(h)-1]
	if last != n {
		h[n.at], last.at = last, n.at
		ws.down(last)
		ws.up(last)
	}
	delete(ws.by, n.waiter)
	ws.publish(n.queue)
	*n = waiting{next: ws.spare}
	ws.spare = n
}

func (ws *waiters) publish(queue int) {
	least := int64(math.MaxInt64)
	if h := ws.heaps[queue]; len(h) > 0 {
		least = h[0].offset
	}
	ws.least[queue].Store(least)
}

// up and down restore the order of a heap after n changed.
func (ws *waiters) up(n *waiting) {
	h := ws.heaps[n.queue]
	for n.at > 0 {
		parent := h[(n.at-1)/2]
		if parent.offset <= n.offset {
			return
		}
		swap(h, parent, n)
	}
}

func (ws *waiters) down(n *waiting) {
	h := ws.heaps[n.queue]
	for {
		child := 2*n.at + 1
		if child >= len(h) {
			return
		}
		if child+1 < len(h) && h[child+1].offset < h[child].offset {
			child++
		}
		if h[child].offset >= n.offset {
			return
		}
		swap(h, n, h[child])
	}
}

func swap(h []*waiting, a, b *waiting) {
	h[a.at], h[b.at] = b, a
	a.at, b.at = b.at, a.at
}
