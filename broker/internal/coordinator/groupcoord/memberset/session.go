package memberset

import (
	"math"
	"time"

	"gregor/broker/internal/coordinator/groupcoord/grouphistory"
)

// Never is a time that does not come.
const Never = time.Duration(math.MaxInt64)

// Session holds the times of a member. The member is fenced when either of its deadlines passes.
type Session struct {
	Renewed       time.Duration // when the session was last renewed
	RevokingSince time.Duration // since when the member has owned more than its target, or Never

	expires time.Duration
	// rebalance is when the member must have revoked what it has to or, if it is classic, have joined or synced.
	rebalance time.Duration

	// due is the member's key in the heap, and is never after a deadline. It stays behind when a deadline moves on, so
	// that a heartbeat need not touch the heap.
	due   time.Duration
	index int
}

// NewSession returns a session without deadlines.
func NewSession() Session {
	return Session{RevokingSince: Never, expires: Never, rebalance: Never, due: Never}
}

// Times implements Member.
func (s *Session) Times() *Session { return s }

func (s *Session) deadline() time.Duration { return min(s.expires, s.rebalance) }

// HasRebalanceTimer reports whether the rebalance timeout is running.
func (s *Session) HasRebalanceTimer() bool { return s.rebalance != Never }

// StopRebalanceTimer leaves only the session timeout.
func (s *Session) StopRebalanceTimer() { s.rebalance = Never }

// MissedTimeout returns the event for the earlier deadline, without its Member.
func (s *Session) MissedTimeout(rebalanceTimeout time.Duration) grouphistory.Event {
	if s.expires <= s.rebalance {
		return grouphistory.Event{Kind: grouphistory.SessionTimeout, Limit: s.expires - s.Renewed}
	}
	return grouphistory.Event{Kind: grouphistory.RevokeTimeout, Limit: rebalanceTimeout}
}

// WatchRevocation starts or cancels the wait for the member after its target has changed.
func (s *Session) WatchRevocation(now time.Duration, beyondTarget bool) {
	if beyondTarget {
		s.RevokingSince = min(s.RevokingSince, now)
	} else {
		s.RevokingSince = Never
	}
}

// EndRevocation records the wait for m, if there was one.
func EndRevocation[M Member](m M, now time.Duration, history *grouphistory.Log) {
	if s := m.Times(); s.RevokingSince != Never {
		history.Waited(grouphistory.Revocation, m.Identity(), now-s.RevokingSince)
		s.RevokingSince = Never
	}
}

// Progress is the part of a member's status that depends on the kind of group.
type Progress struct {
	Interval time.Duration     // of its heartbeats, or 0 if it chooses that itself
	Awaited  grouphistory.Task // what it has to do to reach its target, if anything
	Since    time.Duration
}

// Status returns the members, sorted by id, and what the current rebalance is waiting for, if there is one. delay is
// why the coordinator holds back the targets, if it does.
func (set *Set[M]) Status(
	now time.Duration, current *grouphistory.Rebalance, delay grouphistory.Task, progress func(M) Progress,
) grouphistory.Status {
	var status grouphistory.Status
	if current != nil && delay != "" {
		status.Waits = []grouphistory.Wait{{Task: delay, Took: now - current.Began.Timer, Left: grouphistory.NoLimit}}
	}
	for _, m := range set.Sorted() {
		s, p := m.Times(), progress(m)
		status.Members = append(status.Members, grouphistory.MemberStatus{
			Member: m.Identity(), Silent: now - s.Renewed, Session: s.expires - s.Renewed,
			Interval: p.Interval, Away: p.Awaited == grouphistory.Return,
		})
		if current != nil && p.Awaited != "" {
			status.Waits = append(status.Waits, grouphistory.Wait{
				Task: p.Awaited, Member: m.Identity(),
				Took: now - max(p.Since, current.Began.Timer), Left: max(s.deadline()-now, 0),
			})
		}
	}
	return status
}
