package groupcoord

import (
	"cmp"
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/coordinator/groupcoord/group"
	"gregor/broker/internal/coordinator/groupcoord/streamsgroup"
)

// With gregor.dev.mode, the coordinator acts for a member whose connections have closed: it runs the request that the
// client would have sent at a clean stop. A static member therefore keeps its partitions for its successor.

// departure is such a member.
type departure struct {
	group, member string
	instance      *string // nil unless it is static
}

// leaveEvent is how the members of one protocol leave. It has no effect if the member has left already.
type leaveEvent func(m *machine, at group.Instant, w group.Waiter, d departure) group.Effects

// leaveOnDisconnect is called for each authorized request of a member, with the context of its connection.
func (c *Coordinator) leaveOnDisconnect(conn context.Context, d departure, leave leaveEvent) {
	if c.presence == nil {
		return
	}
	c.presence.Watch(conn, memberKey{Group: d.group, ID: d.member}, func() {
		p, err := c.Find(d.group)
		if err != nil {
			return // the session timeout still applies
		}
		nobody := &pendingResponse{wake: func() {}, reject: rejectLeave}
		p.Event(d.group, func(m *machine, at group.Instant) group.Effects { return leave(m, at, nobody, d) })
	})
}

// joiningID returns the id that a dynamic member of the classic protocol has, or is going to get.
func joiningID(c group.Caller, r *kmsg.JoinGroupRequest) string {
	return cmp.Or(r.MemberID, c.ClientID+"-"+c.Unique)
}

// epoch returns the member epoch of the last heartbeat of a member of a modern group.
func (d departure) epoch() int32 {
	const leave, leaveForRestart = -1, -2
	if d.instance != nil {
		return leaveForRestart
	}
	return leave
}

func leaveClassic(m *machine, at group.Instant, w group.Waiter, d departure) group.Effects {
	if d.instance != nil {
		return group.Effects{}
	}
	r := kmsg.NewPtrLeaveGroupRequest()
	r.Version, r.Group = r.MaxVersion(), d.group
	r.Members = []kmsg.LeaveGroupRequestMember{{MemberID: d.member, Reason: new("its connections have closed")}}
	return m.leave(at, w, r)
}

func leaveConsumer(m *machine, at group.Instant, w group.Waiter, d departure) group.Effects {
	g := m.consumer()
	if g == nil || m.prepare() != nil {
		return group.Effects{}
	}
	r := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	r.Group, r.MemberID, r.InstanceID, r.MemberEpoch = d.group, d.member, d.instance, d.epoch()
	return m.updateConsumer(at, g.Heartbeat(at, w, group.Caller{}, r))
}

func leaveShare(m *machine, at group.Instant, w group.Waiter, d departure) group.Effects {
	g := m.share()
	if g == nil || m.prepare() != nil {
		return group.Effects{}
	}
	r := kmsg.NewPtrShareGroupHeartbeatRequest()
	r.GroupID, r.MemberID, r.MemberEpoch = d.group, d.member, d.epoch()
	return m.update(g.effects(g.Heartbeat(at, w, group.Caller{}, r), nil))
}

func leaveStreams(m *machine, at group.Instant, w group.Waiter, d departure) group.Effects {
	r := kmsg.NewPtrStreamsGroupHeartbeatRequest()
	r.Group, r.MemberID, r.InstanceID, r.MemberEpoch = d.group, d.member, d.instance, d.epoch()
	checked, err := streamsgroup.CheckHeartbeat(r)
	g := m.streams()
	if err != nil || g == nil || m.prepare() != nil {
		return group.Effects{}
	}
	return m.update(g.Heartbeat(at, w, group.Caller{}, checked))
}
