package memberset

import (
	"container/heap"
	"time"
)

// Renew starts m's session timeout again.
func (set *Set[M]) Renew(m M, now, timeout time.Duration) {
	s := m.Times()
	s.Renewed, s.expires = now, now+timeout
	set.timers.update(s)
}

// StartRebalanceTimer gives m until deadline for its step in a rebalance.
func (set *Set[M]) StartRebalanceTimer(m M, deadline time.Duration) {
	m.Times().rebalance = deadline
	set.timers.update(m.Times())
}

// Next returns when to call Expired, or Never.
func (set *Set[M]) Next() time.Duration {
	if len(set.timers) == 0 {
		return Never
	}
	return set.timers[0].Times().due
}

// Expired returns the members that have missed a deadline. The caller must remove them.
func (set *Set[M]) Expired(now time.Duration) []M {
	var expired []M
	for set.Next() <= now {
		m := set.timers[0]
		due := m.Times().deadline()
		if due <= now {
			expired, due = append(expired, m), Never
		}
		set.timers.move(m.Times(), due)
	}
	return expired
}

// timers is a heap of all members.
type timers[M Member] []M

func (h timers[M]) Len() int           { return len(h) }
func (h timers[M]) Less(i, j int) bool { return h[i].Times().due < h[j].Times().due }

func (h timers[M]) Swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].Times().index, h[j].Times().index = i, j
}

func (h *timers[M]) Push(x any) {
	m := x.(M)
	m.Times().index = len(*h)
	*h = append(*h, m)
}

func (h *timers[M]) Pop() any {
	last := len(*h) - 1
	m := (*h)[last]
	clear((*h)[last:])
	*h = (*h)[:last]
	return m
}

func (h *timers[M]) move(s *Session, due time.Duration) {
	s.due = due
	heap.Fix(h, s.index)
}

// update must follow every new deadline.
func (h *timers[M]) update(s *Session) {
	if deadline := s.deadline(); deadline < s.due {
		h.move(s, deadline)
	}
}
