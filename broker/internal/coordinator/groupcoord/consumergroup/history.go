package consumergroup

import (
	"time"

	"gregor/broker/internal/coordinator/groupcoord/group"
	"gregor/broker/internal/coordinator/groupcoord/grouphistory"
	"gregor/broker/internal/coordinator/groupcoord/grouprecord"
	"gregor/broker/internal/coordinator/groupcoord/memberset"
)

// A rebalance lasts from a new group epoch until the group is stable. Members wait for each other only when one has to
// give up partitions, so those are the waits that are recorded.

func (m *member) Identity() grouphistory.Member {
	return grouphistory.Member{ID: m.id, InstanceID: m.instance(), ClientID: m.info.ClientID, Host: m.info.ClientHost}
}

func (m *member) event(k grouphistory.Kind) grouphistory.Event {
	return grouphistory.Event{Kind: k, Member: m.Identity()}
}

// beyondTarget reports whether m owns partitions that its target does not have.
func (m *member) beyondTarget() bool {
	return len(m.current.Assigned.Subtract(m.target)) > 0 || len(m.current.Pending.Subtract(m.target)) > 0
}

func (g *Group) rebalancing() bool {
	state := g.State()
	return state == Assigning || state == Reconciling
}

// endIfSettled ends the recorded rebalance unless the group is still in one.
func (g *Group) endIfSettled(s *step) {
	if !g.rebalancing() {
		g.env.History().End(s.Instant, g.epoch.Epoch, g.members.Len())
	}
}

// Status returns the members, sorted by id, and what a rebalance is waiting for.
func (g *Group) Status(at group.Instant) grouphistory.Status {
	var delay grouphistory.Task
	if g.State() == Assigning {
		delay = grouphistory.AssignmentInterval
	}
	interval := g.env.Settings().HeartbeatInterval
	return g.members.Status(at.Timer, g.env.History().Current(), delay, func(m *member) (p memberset.Progress) {
		if !m.isClassic() {
			p.Interval = interval
		}
		p.Awaited, p.Since = g.awaited(m)
		return p
	})
}

// awaited returns what m has to do to reach its target, and since when. It returns no task for a member that is there,
// or that is itself waiting for the partitions of another.
func (g *Group) awaited(m *member) (task grouphistory.Task, since time.Duration) {
	switch {
	case m.current.Epoch == memberset.StaticLeaveEpoch:
		return grouphistory.Return, m.Renewed
	case m.RevokingSince != memberset.Never, m.current.State == grouprecord.UnrevokedPartitions:
		return grouphistory.Revocation, min(m.RevokingSince, m.Renewed)
	case !g.mustRejoin(m):
		return "", 0
	case m.isClassic():
		return grouphistory.Join, 0
	}
	return grouphistory.Heartbeat, m.Renewed
}
