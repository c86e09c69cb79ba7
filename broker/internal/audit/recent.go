package audit

import (
	"container/list"
	"sync"
	"time"
)

const (
	interval       = time.Minute
	linesPerMinute = 1000
	remembered     = 1000 // different events of one kind
)

// recent remembers the latest different events of one kind and decides which are written. Events with the same key K
// are repeats, and V is what else is kept of the last one. The zero value is ready to use.
type recent[K comparable, V any] struct {
	mu      sync.Mutex
	byKey   map[K]*list.Element
	order   list.List // of *entry[K, V], the latest first
	began   time.Time // of the current minute
	lines   int       // written in it
	dropped int64     // events over the limit of lines since the last line
}

type entry[K comparable, V any] struct {
	key           K
	value         V
	last, written time.Time
	count         int64
	repeats       int64 // since it was written
}

// unwritten is what a line says of the events that have no line of their own.
type unwritten struct{ repeats, dropped int64 }

func (u unwritten) appendTo(attrs []any) []any {
	if u.repeats > 0 {
		attrs = append(attrs, "repeats", u.repeats)
	}
	if u.dropped > 0 {
		attrs = append(attrs, "others_not_logged", u.dropped)
	}
	return attrs
}

// add records an event and reports whether to write a line for it.
func (r *recent[K, V]) add(key K, value V, now time.Time) (unwritten, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	e := r.touch(key)
	e.value, e.last = value, now
	e.count++
	if within(e.written, now) {
		e.repeats++
		return unwritten{}, false
	}
	if !within(r.began, now) {
		r.began, r.lines = now, 0
	}
	if r.lines == linesPerMinute {
		r.dropped++
		return unwritten{}, false
	}
	r.lines++
	u := unwritten{e.repeats, r.dropped}
	e.written, e.repeats, r.dropped = now, 0, 0
	return u, true
}

// within reports whether now is less than an interval from start. A clock that is set back does not silence the log.
func within(start, now time.Time) bool { return now.Sub(start).Abs() < interval }

// touch returns the entry of a key as the latest, and forgets the oldest to make room for a new one.
func (r *recent[K, V]) touch(key K) *entry[K, V] {
	if element := r.byKey[key]; element != nil {
		r.order.MoveToFront(element)
		return element.Value.(*entry[K, V])
	}
	if r.byKey == nil {
		r.byKey = map[K]*list.Element{}
	}
	if r.order.Len() == remembered {
		oldest := r.order.Remove(r.order.Back()).(*entry[K, V])
		delete(r.byKey, oldest.key)
		r.dropped += oldest.repeats
	}
	e := &entry[K, V]{key: key}
	r.byKey[key] = r.order.PushFront(e)
	return e
}

// entries returns what is remembered, the latest first.
func (r *recent[K, V]) entries() []entry[K, V] {
	r.mu.Lock()
	defer r.mu.Unlock()
	all := make([]entry[K, V], 0, r.order.Len())
	for element := r.order.Front(); element != nil; element = element.Next() {
		all = append(all, *element.Value.(*entry[K, V]))
	}
	return all
}
