package streamsgroup

import (
	"gregor/broker/internal/coordinator/groupcoord/group"
	"gregor/broker/internal/coordinator/groupcoord/grouphistory"
	"gregor/broker/internal/coordinator/groupcoord/grouprecord"
	"gregor/broker/internal/coordinator/groupcoord/memberset"
	"gregor/broker/internal/coordinator/groupcoord/task"
)

func (m *member) event(k grouphistory.Kind) grouphistory.Event {
	return grouphistory.Event{Kind: k, Member: m.Identity()}
}

// beyondTarget reports whether m has to give up active tasks.
func (m *member) beyondTarget() bool {
	c, target := &m.current, m.target.Active
	return len(c.Assigned.Active.Subtract(target)) > 0 || len(c.Pending.Active.Subtract(target)) > 0
}

// rebalancing reports whether a member has yet to reach its target for the group epoch, even if that is empty because
// the topics are not ready.
func (g *Group) rebalancing() bool {
	return g.delay() != "" || g.stable[g.target.Epoch] < g.members.Len()
}

func (g *Group) endIfSettled(at group.Instant) {
	if !g.rebalancing() {
		g.env.History().End(at, g.epoch.Epoch, g.members.Len())
	}
}

// Status returns the members, sorted by id, and what a rebalance is waiting for.
func (g *Group) Status(at group.Instant) grouphistory.Status {
	return g.members.Status(at.Timer, g.env.History().Current(), g.delay(), g.progress)
}

// progress awaits nothing of a member that has reached its target, or that is itself waiting for another's tasks.
func (g *Group) progress(m *member) memberset.Progress {
	p := memberset.Progress{Interval: g.env.Settings().HeartbeatInterval, Since: m.Renewed}
	switch c := &m.current; {
	case m.isAway():
		p.Awaited = grouphistory.Return
	case m.RevokingSince != memberset.Never, c.State == grouprecord.UnrevokedTasks:
		p.Awaited, p.Since = grouphistory.Revocation, min(m.RevokingSince, m.Renewed)
	case c.Epoch != g.target.Epoch, !g.released(m, byRole(m.target, c.Assigned, task.Set.Subtract)).IsEmpty():
		p.Awaited = grouphistory.Heartbeat
	}
	return p
}
