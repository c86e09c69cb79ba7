package consumergroup

import (
	"cmp"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/coordinator/groupcoord/assignor"
	"gregor/broker/internal/coordinator/groupcoord/group"
	"gregor/broker/internal/coordinator/groupcoord/grouphistory"
	"gregor/broker/internal/coordinator/groupcoord/grouprecord"
	"gregor/broker/internal/coordinator/groupcoord/memberset"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/internal/invariants"
)

// Heartbeat handles a ConsumerGroupHeartbeat that has passed CheckHeartbeat. Nothing of r is kept. c.Unique is needed
// only if the request has no member id.
func (g *Group) Heartbeat(
	at group.Instant, w group.Waiter, c group.Caller, r *kmsg.ConsumerGroupHeartbeatRequest,
) group.Effects {
	s := step{Instant: at}
	resp := kmsg.NewPtrConsumerGroupHeartbeatResponse()
	var err error
	if r.MemberEpoch < memberset.JoinEpoch {
		err = g.leave(&s, r, resp)
	} else {
		err = g.heartbeat(&s, c, r, resp)
	}
	if err != nil {
		if invariants.Enabled {
			g.checkUnchanged(&s, err)
		}
		resp.ErrorCode, resp.ErrorMessage = kafkaerr.Code(err), kafkaerr.Message(err)
	}
	return g.reply(&s, w, resp)
}

func (g *Group) heartbeat(
	s *step, c group.Caller, r *kmsg.ConsumerGroupHeartbeatRequest, resp *kmsg.ConsumerGroupHeartbeatResponse,
) error {
	id := cmp.Or(r.MemberID, c.Unique)
	m, err := g.sender(id, r)
	if err == nil {
		err = g.checkRegexCount(m, r.SubscribedTopicRegex)
	}
	if err == nil {
		err = checkState(m, r.Topics)
	}
	if err != nil {
		if m != nil && kafkaerr.Of(err) == kerr.FencedMemberEpoch {
			g.env.History().Incident(s.Instant, m.event(grouphistory.Fenced))
		}
		return err
	}

	m = g.admit(s, m, id, c)
	var causes []grouphistory.Event
	resubscribed := false
	if info, changed := m.infoAfter(c, r); changed {
		causes, resubscribed = g.updateInfo(s, m, info, nil)
	}
	g.updateGroup(s, causes...)
	reassigned := g.reconcile(s, m, r.Topics, resubscribed)
	g.startSession(s, m)

	resp.MemberID, resp.MemberEpoch = &m.id, m.current.Epoch
	resp.HeartbeatIntervalMillis = int32(g.env.Settings().HeartbeatInterval.Milliseconds())
	if reassigned || isFull(r) {
		resp.Assignment = responseAssignment(m.current.Assigned)
	}
	return nil
}

// sender returns the member that sent a heartbeat. For a join, that is the member to be continued or replaced, or nil.
func (g *Group) sender(id string, r *kmsg.ConsumerGroupHeartbeatRequest) (*member, error) {
	instance := text(r.InstanceID)
	if !g.exists && r.MemberEpoch != memberset.JoinEpoch {
		return nil, kafkaerr.New(kerr.GroupIDNotFound, "Consumer group %s not found.", g.id)
	}
	if err := g.members.CheckRoom(id, instance, g.maxSize()); err != nil {
		return nil, err
	}
	if r.MemberEpoch != memberset.JoinEpoch {
		m, err := g.members.Find(id, instance)
		if err != nil {
			return nil, err
		}
		return m, g.checkEpoch(m, r.MemberEpoch, r.Topics)
	}
	return g.members.FindForJoin(id, instance, func(holder *member) bool {
		return holder.isClassic() || holder.current.Epoch == memberset.StaticLeaveEpoch
	})
}

// admit returns the member with the given id. It is m itself, or takes the place of m, or is new if m is nil.
func (g *Group) admit(s *step, m *member, id string, c group.Caller) *member {
	switch {
	case m == nil:
		return g.addMember(newMember(id))
	case m.id != id || m.current.Epoch == memberset.StaticLeaveEpoch:
		m = g.replaceStatic(s, m, id)
		successor := m.Identity()
		successor.ClientID, successor.Host = strings.Clone(c.ClientID), c.Host
		g.env.History().Incident(s.Instant, grouphistory.Event{Kind: grouphistory.Replaced, Member: successor})
	}
	return m
}

// infoAfter returns m.info with what a heartbeat says, and whether that is a change. Null fields keep their values.
func (m *member) infoAfter(
	c group.Caller, r *kmsg.ConsumerGroupHeartbeatRequest,
) (info grouprecord.ConsumerMember, changed bool) {
	info = m.info
	changed = !m.stored.info || m.isClassic()
	info.Classic = nil
	update := func(old, requested *string) *string {
		if requested == nil || old != nil && *old == *requested {
			return old
		}
		changed = true
		return new(strings.Clone(*requested))
	}
	info.InstanceID = update(info.InstanceID, r.InstanceID)
	info.RackID = update(info.RackID, r.RackID)
	info.Regex = update(info.Regex, r.SubscribedTopicRegex)
	info.Assignor = update(info.Assignor, r.ServerAssignor)
	if info.ClientID != c.ClientID || info.ClientHost != c.Host {
		info.ClientID, info.ClientHost, changed = strings.Clone(c.ClientID), c.Host, true
	}
	timeout := r.RebalanceTimeoutMillis
	if timeout != memberset.UnchangedTimeout && timeout != info.RebalanceTimeoutMillis {
		info.RebalanceTimeoutMillis, changed = timeout, true
	}
	if names := r.SubscribedTopicNames; names != nil && !slices.Equal(names, info.Topics) {
		if set := topicSet(names); !slices.Equal(set, info.Topics) {
			info.Topics, changed = set, true
		}
	}
	return info, changed
}

// updateInfo stores a member's new info. It returns why the group needs new targets, if it does, and whether the
// member's subscription has changed. Only a classic member gives a reason.
func (g *Group) updateInfo(
	s *step, m *member, info grouprecord.ConsumerMember, reason *string,
) (causes []grouphistory.Event, resubscribed bool) {
	old, joined, preferred := m.info, !m.stored.info, g.preferredAssignor()
	if m.isClassic() && info.Classic == nil {
		m.StopRebalanceTimer() // no JoinGroup or SyncGroup will come
	}
	g.setInfo(s, m, info)
	g.dropUnusedRegex(s, text(old.Regex))

	resubscribed = !sameSubscription(&old, &info)
	_, resolved := g.matches[m.regex()]
	// A new regular expression raises the epoch once it is resolved.
	topicsKnown := !slices.Equal(old.Topics, info.Topics) || resubscribed && (resolved || m.regex() == "")
	cause := grouphistory.ByClient(grouphistory.Joined, m.Identity(), reason)
	switch {
	case topicsKnown && joined:
	case topicsKnown:
		cause.Kind = grouphistory.NewSubscription
	case g.preferredAssignor() != preferred:
		cause.Kind = grouphistory.NewAssignor
	case joined:
		g.env.History().Incident(s.Instant, cause)
		return nil, resubscribed
	default:
		return nil, resubscribed
	}
	return []grouphistory.Event{cause}, resubscribed
}

// isFull reports whether a request has all its fields. Clients send such a request when they join and after an error,
// when they may have missed an assignment.
func isFull(r *kmsg.ConsumerGroupHeartbeatRequest) bool {
	return r.RebalanceTimeoutMillis != memberset.UnchangedTimeout && r.Topics != nil &&
		(r.SubscribedTopicNames != nil || r.SubscribedTopicRegex != nil)
}

func responseAssignment(a assignor.Assignment) *kmsg.ConsumerGroupHeartbeatResponseAssignment {
	topics := make([]kmsg.ConsumerGroupHeartbeatResponseAssignmentTopic, len(a))
	for i, t := range a {
		topics[i].TopicID, topics[i].Partitions = t.Topic, t.Partitions
	}
	return &kmsg.ConsumerGroupHeartbeatResponseAssignment{Topics: topics}
}

// leave handles a heartbeat with a negative epoch.
func (g *Group) leave(s *step, r *kmsg.ConsumerGroupHeartbeatRequest, resp *kmsg.ConsumerGroupHeartbeatResponse) error {
	if !g.exists {
		return kafkaerr.New(kerr.GroupIDNotFound, "Group %s not found.", g.id)
	}
	m, err := g.members.Find(r.MemberID, text(r.InstanceID))
	if err != nil {
		return err
	}
	resp.MemberID, resp.MemberEpoch = &m.id, r.MemberEpoch
	if r.MemberEpoch == memberset.LeaveEpoch {
		g.fence(s, []departure{{m, grouphistory.Event{Kind: grouphistory.Left}}})
		return nil
	}
	// The partitions stay reserved until the session ends. Epoch 0 lets the next incarnation commit for all of them.
	away := m.current
	away.Epoch, away.Pending, away.AssignedAt = memberset.StaticLeaveEpoch, nil, allAssignedAt(away.Assigned, 0)
	g.setCurrent(s, m, away)
	g.env.History().Incident(s.Instant, m.event(grouphistory.Away))
	m.StopRebalanceTimer()
	return nil
}
