package coordinator

import (
	"container/heap"
	"math"
	"slices"
	"sync"
	"time"
)

// never is the due time of a timer that is not running.
const never = time.Duration(math.MaxInt64)

// timers holds the next timer of every slot.
type timers struct {
	mu   sync.Mutex
	heap timerHeap
}

type timer struct {
	tick func()        // runs on the loop's goroutine
	due  time.Duration // guarded by timers.mu
	at   int           // index in the heap plus one, or 0; guarded by timers.mu
}

// schedule arranges a tick no later than due. An earlier one stays, so postponing a timer, as every heartbeat does,
// does not touch the heap.
func (l *loop) schedule(t *timer, due time.Duration) {
	if due == never {
		return
	}
	l.timers.mu.Lock()
	first := false
	switch {
	case t.at == 0:
		t.due = due
		heap.Push(&l.timers.heap, t)
		first = t.at == 1
	case due < t.due:
		t.due = due
		heap.Fix(&l.timers.heap, t.at-1)
		first = t.at == 1
	}
	l.timers.mu.Unlock()
	if first {
		l.wakeups.Wake()
	}
}

func (l *loop) unschedule(t *timer) {
	l.timers.mu.Lock()
	defer l.timers.mu.Unlock()
	if at := t.at; at > 0 {
		heap.Remove(&l.timers.heap, at-1)
	}
}

// fire runs the timers that are due and returns how long the loop may sleep.
func (l *loop) fire() time.Duration {
	for {
		t, wait := l.nextDue()
		if t == nil {
			return wait
		}
		t.tick()
	}
}

// nextDue removes a timer that is due, or returns how long the loop may sleep.
func (l *loop) nextDue() (*timer, time.Duration) {
	l.timers.mu.Lock()
	defer l.timers.mu.Unlock()
	if len(l.timers.heap) == 0 {
		return nil, l.clock.waitFor(never)
	}
	t := l.timers.heap[0]
	if wait := l.clock.waitFor(t.due); wait > 0 {
		return nil, wait
	}
	heap.Pop(&l.timers.heap)
	return t, 0
}

// minShrunkTimers is the capacity up to which the heap keeps its memory.
const minShrunkTimers = 1024

// timerHeap orders timers by due time.
type timerHeap []*timer

func (h timerHeap) Len() int           { return len(h) }
func (h timerHeap) Less(i, j int) bool { return h[i].due < h[j].due }

func (h timerHeap) Swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].at, h[j].at = i+1, j+1
}

// Push implements heap.Interface.
func (h *timerHeap) Push(x any) {
	t := x.(*timer)
	*h = append(*h, t)
	t.at = len(*h)
}

// Pop implements heap.Interface.
func (h *timerHeap) Pop() any {
	old := *h
	t := old[len(old)-1]
	old[len(old)-1] = nil
	*h = old[:len(old)-1]
	if cap(old) > minShrunkTimers && len(old) < cap(old)/4 {
		*h = slices.Clone(*h)
	}
	t.at = 0
	return t
}
