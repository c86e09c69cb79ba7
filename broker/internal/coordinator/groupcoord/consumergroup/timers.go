package consumergroup

import (
	"container/heap"
	"math"
	"time"

	"gregor/broker/group"
	"gregor/broker/internal/coordinator/groupcoord/grouphistory"
)

// never is a time that does not come.
const never = time.Duration(math.MaxInt64)

// timer holds the deadlines of a member. It is fenced when either passes.
type timer struct {
	session time.Duration
	// rebalance is when the member must have revoked its partitions or, if it is classic, have joined or synced.
	rebalance time.Duration

	// due is the member's key in the heap, and is never after a deadline. It stays behind when a deadline moves on, so
	// that a heartbeat need not touch the heap.
	due   time.Duration
	index int
}

func (t *timer) deadline() time.Duration { return min(t.session, t.rebalance) }

// timers is a heap of all members.
type timers []*member

func (h timers) Len() int           { return len(h) }
func (h timers) Less(i, j int) bool { return h[i].timer.due < h[j].timer.due }

func (h timers) Swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].timer.index, h[j].timer.index = i, j
}

func (h *timers) Push(x any) {
	m := x.(*member)
	m.timer.index = len(*h)
	*h = append(*h, m)
}

func (h *timers) Pop() any {
	last := len(*h) - 1
	m := (*h)[last]
	(*h)[last], *h = nil, (*h)[:last]
	return m
}

func (h *timers) add(m *member)    { heap.Push(h, m) }
func (h *timers) remove(m *member) { heap.Remove(h, m.timer.index) }

func (h *timers) move(m *member, due time.Duration) {
	m.timer.due = due
	heap.Fix(h, m.timer.index)
}

// update must follow every new deadline of m.
func (h *timers) update(m *member) {
	if deadline := m.timer.deadline(); deadline < m.timer.due {
		h.move(m, deadline)
	}
}

func (g *Group) startSession(s *step, m *member) {
	m.renewed = s.Timer
	if m.isClassic() {
		m.timer.session = s.Timer + millis(m.info.Classic.SessionTimeoutMillis)
	} else {
		m.timer.session = s.Timer + g.env.Settings().SessionTimeout
	}
	g.timers.update(m)
}

func (g *Group) startRebalanceTimer(s *step, m *member) {
	m.timer.rebalance = s.Timer + millis(m.info.RebalanceTimeoutMillis)
	g.timers.update(m)
}

// Next returns when Tick is due, or math.MaxInt64 for never.
func (g *Group) Next() time.Duration {
	if len(g.timers) == 0 {
		return never
	}
	return g.timers[0].timer.due
}

// Tick fences the members whose session timeout or rebalance timeout has passed.
func (g *Group) Tick(at group.Instant) group.Effects {
	s := step{Instant: at}
	var expired []departure
	for g.Next() <= at.Timer {
		m := g.timers[0]
		due := m.timer.deadline()
		if due <= at.Timer {
			expired, due = append(expired, departure{m, g.missedTimeout(m)}), never
		}
		g.timers.move(m, due)
	}
	g.fence(&s, expired)
	return g.effects(&s)
}

// missedTimeout returns the event for the earlier deadline of m.
func (g *Group) missedTimeout(m *member) grouphistory.Event {
	e := grouphistory.Event{Kind: grouphistory.SyncTimeout, Limit: millis(m.info.RebalanceTimeoutMillis)}
	switch {
	case m.timer.session <= m.timer.rebalance:
		e.Kind, e.Limit = grouphistory.SessionTimeout, m.timer.session-m.renewed
	case !m.isClassic():
		e.Kind = grouphistory.RevokeTimeout
	case g.mustRejoin(m):
		e.Kind = grouphistory.JoinTimeout
	}
	return e
}
