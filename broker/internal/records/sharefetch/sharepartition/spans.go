package sharepartition

import (
	"slices"
	"sort"
	"time"

	"gregor/broker/internal/coordinator/sharecoord/sharestate"
)

// span is a range of offsets that have the same status.
type span struct {
	first, last int64
	status
}

// status is what is known about a record. Neighbouring spans with equal statuses are merged, so a field that has no
// meaning in a state is zero.
type status struct {
	state sharestate.DeliveryState
	count int16 // of deliveries

	// next is the state that the record takes when the write with the sequence number write succeeds. No other event
	// changes the record until then.
	next  sharestate.DeliveryState
	write uint64

	rejected bool // why the record is, or will be, archiving
	// backingOff keeps an available record from being acquired. Its deadline is the time of the release.
	backingOff bool

	owner    string        // empty once the member has lost the lock
	deadline time.Duration // when the lock expires
	origin   origin
}

// origin is the range in which a record was first acquired. Deliveries near the limit are fractions of it.
type origin struct{ first, size int64 }

func (s *span) size() int64 { return s.last - s.first + 1 }

// target returns the state that the record has if the writes in flight succeed.
func (s *status) target() sharestate.DeliveryState {
	if s.write != 0 {
		return s.next
	}
	return s.state
}

func (s *status) archive() { *s = status{state: sharestate.Archived, count: s.count} }

func final(s sharestate.DeliveryState) bool {
	return s == sharestate.Acknowledged || s == sharestate.Archived
}

// spans is an ascending list of spans without gaps between them.
type spans struct {
	list  []span
	spare []span // the buffer that split writes into
}

// from returns the spans that end at or after offset.
func (l *spans) from(offset int64) []span {
	return l.list[sort.Search(len(l.list), func(i int) bool { return l.list[i].last >= offset }):]
}

// overlapping returns the spans that have an offset from first to last.
func (l *spans) overlapping(first, last int64) []span {
	if first > last {
		return nil
	}
	rest := l.from(first)
	return rest[:sort.Search(len(rest), func(i int) bool { return rest[i].first > last })]
}

// split makes each of the ascending offsets the first of a span. It takes them all at once so that an event with many
// ranges copies the list only once.
func (l *spans) split(offsets ...int64) {
	out := l.spare[:0]
	for _, s := range l.list {
		for ; len(offsets) > 0 && offsets[0] <= s.last; offsets = offsets[1:] {
			if at := offsets[0]; at > s.first {
				out = append(out, span{s.first, at - 1, s.status})
				s.first = at
			}
		}
		out = append(out, s)
	}
	l.list, l.spare = out, l.list
}

// merge joins neighbours that have the same status.
func (l *spans) merge() {
	n := 0
	for i := range l.list {
		if n > 0 && l.list[n-1].status == l.list[i].status {
			l.list[n-1].last = l.list[i].last
			continue
		}
		if n != i {
			l.list[n] = l.list[i]
		}
		n++
	}
	l.list = l.list[:n]
}

// dropFinal removes the acknowledged and archived spans at the front.
func (l *spans) dropFinal() {
	n := 0
	for n < len(l.list) && final(l.list[n].state) {
		n++
	}
	l.list = slices.Delete(l.list, 0, n)
}
