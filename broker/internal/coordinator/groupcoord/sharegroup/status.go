package sharegroup

import (
	"gregor/broker/internal/coordinator/groupcoord/group"
	"gregor/broker/internal/coordinator/groupcoord/grouphistory"
)

func (m *member) event(k grouphistory.Kind) grouphistory.Event {
	return grouphistory.Event{Kind: k, Member: m.identity()}
}

func (m *member) identity() grouphistory.Member {
	return grouphistory.Member{ID: m.id, ClientID: m.info.ClientID, Host: m.info.ClientHost}
}

// Status returns the members, sorted by id, and what a rebalance is waiting for. That is never a member, because
// partitions are shared and nobody has to give one up.
func (g *Group) Status(at group.Instant) grouphistory.Status {
	var status grouphistory.Status
	if current := g.env.History().Current(); current != nil {
		status.Waits = []grouphistory.Wait{{
			Task: grouphistory.AssignmentInterval, Took: at.Timer - current.Began.Timer, Left: grouphistory.NoLimit,
		}}
	}
	interval := g.env.Settings().HeartbeatInterval
	for _, m := range g.sortedMembers() {
		status.Members = append(status.Members, grouphistory.MemberStatus{
			Member: m.identity(), Silent: at.Timer - m.renewed, Session: m.expires - m.renewed, Interval: interval,
		})
	}
	return status
}
