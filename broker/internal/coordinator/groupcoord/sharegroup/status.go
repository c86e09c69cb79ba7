package sharegroup

import (
	"gregor/broker/group"
	"gregor/broker/internal/coordinator/groupcoord/rebalancelog"
)

func (m *member) event(k rebalancelog.Kind) rebalancelog.Event {
	return rebalancelog.Event{Kind: k, Member: m.identity()}
}

func (m *member) identity() rebalancelog.Member {
	return rebalancelog.Member{ID: m.id, ClientID: m.info.ClientID, Host: m.info.ClientHost}
}

// Status returns the members, sorted by id, and what a rebalance is waiting for. That is never a member, because
// partitions are shared and nobody has to give one up.
func (g *Group) Status(at group.Instant) rebalancelog.Status {
	var status rebalancelog.Status
	if current := g.env.History().Current(); current != nil {
		status.Waits = []rebalancelog.Wait{{
			Task: rebalancelog.AssignmentInterval, Took: at.Timer - current.Began.Timer, Left: rebalancelog.NoLimit,
		}}
	}
	interval := g.env.Settings().HeartbeatInterval
	for _, m := range g.sortedMembers() {
		status.Members = append(status.Members, rebalancelog.MemberStatus{
			Member: m.identity(), Silent: at.Timer - m.renewed, Session: m.expires - m.renewed, Interval: interval,
		})
	}
	return status
}
