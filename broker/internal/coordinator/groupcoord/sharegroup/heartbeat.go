package sharegroup

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/coordinator/groupcoord/assignor"
	"gregor/broker/internal/coordinator/groupcoord/group"
	"gregor/broker/internal/coordinator/groupcoord/grouphistory"
	"gregor/broker/internal/coordinator/groupcoord/grouprecord"
	"gregor/broker/internal/core/kafkaerr"
)

// The member epochs with which a member joins and leaves.
const (
	JoinEpoch  = 0
	LeaveEpoch = -1
)

// eagerInterval is the heartbeat interval of a member that is about to get its first partitions.
const eagerInterval = 50 * time.Millisecond

// CheckHeartbeat returns INVALID_REQUEST for a heartbeat that no group would accept.
func CheckHeartbeat(r *kmsg.ShareGroupHeartbeatRequest) error {
	rack := ""
	if r.RackID != nil {
		rack = *r.RackID
	}
	problem := cmp.Or(
		malformed(r),
		grouprecord.NameProblem("GroupId", r.GroupID),
		grouprecord.NameProblem("MemberId", r.MemberID),
		grouprecord.NameProblem("RackId", rack),
		grouprecord.SubscriptionProblem(r.SubscribedTopicNames))
	if problem != "" {
		return kafkaerr.New(kerr.InvalidRequest, "%s", problem)
	}
	return nil
}

// malformed returns what is wrong with a request, in Kafka's words, or nothing.
func malformed(r *kmsg.ShareGroupHeartbeatRequest) string {
	blank := func(s *string) bool { return s != nil && strings.TrimSpace(*s) == "" }
	switch {
	case blank(&r.MemberID):
		return "MemberId can't be empty."
	case blank(&r.GroupID):
		return "GroupId can't be empty."
	case blank(r.RackID):
		return "RackId can't be empty."
	case r.MemberEpoch == JoinEpoch && len(r.SubscribedTopicNames) == 0:
		return "SubscribedTopicNames must be set in first request."
	case r.MemberEpoch < LeaveEpoch:
		return "MemberEpoch is invalid."
	}
	return ""
}

// Rejection returns the response to a heartbeat that has failed with err.
func Rejection(err error) *kmsg.ShareGroupHeartbeatResponse {
	resp := kmsg.NewPtrShareGroupHeartbeatResponse()
	resp.ErrorCode, resp.ErrorMessage = kafkaerr.Code(err), kafkaerr.Message(err)
	return resp
}

// Heartbeat handles a request that has passed CheckHeartbeat, and replies to w. One that changes nothing writes nothing.
func (g *Group) Heartbeat(
	at group.Instant, w group.Waiter, from group.Caller, r *kmsg.ShareGroupHeartbeatRequest,
) Effects {
	s := step{Instant: at}
	var resp *kmsg.ShareGroupHeartbeatResponse
	switch err := g.admit(r); {
	case err != nil:
		resp = Rejection(err)
		if resp.ErrorCode == kerr.FencedMemberEpoch.Code {
			g.env.History().Incident(at, g.members[r.MemberID].event(grouphistory.Fenced))
		}
	case r.MemberEpoch == LeaveEpoch:
		m := g.members[r.MemberID]
		g.remove(&s, m, m.event(grouphistory.Left))
		resp = kmsg.NewPtrShareGroupHeartbeatResponse()
		resp.MemberID, resp.MemberEpoch = new(r.MemberID), LeaveEpoch
	default:
		resp = g.heartbeat(&s, from, r)
	}
	s.Replies = []group.Reply{{To: w, Response: resp}}
	return g.finish(&s)
}

// admit checks the member and its epoch.
func (g *Group) admit(r *kmsg.ShareGroupHeartbeatRequest) error {
	const rejoin = "The member must abandon all its partitions and rejoin."
	m, limit := g.members[r.MemberID], g.env.Settings().MaxSize
	switch {
	case m == nil && r.MemberEpoch != LeaveEpoch && len(g.members) >= int(limit):
		return kafkaerr.New(kerr.GroupMaxSizeReached,
			"The share group has reached its maximum capacity of %d members.", limit)
	case m == nil && r.MemberEpoch != JoinEpoch:
		return kafkaerr.New(kerr.UnknownMemberID, "Member %s is not a member of group %s.", r.MemberID, g.id)
	case g.call != nil && g.call.exclusive:
		return kafkaerr.New(kerr.CoordinatorLoadInProgress, "The offsets of group %s are being changed.", g.id)
	case r.MemberEpoch == JoinEpoch, r.MemberEpoch == LeaveEpoch:
	case r.MemberEpoch > m.current.Epoch:
		return kafkaerr.New(kerr.FencedMemberEpoch, "The share group member has a greater member epoch (%d) than "+
			"the one known by the group coordinator (%d). "+rejoin, r.MemberEpoch, m.current.Epoch)
	case r.MemberEpoch < m.current.Epoch && r.MemberEpoch != m.current.PreviousEpoch:
		return kafkaerr.New(kerr.FencedMemberEpoch, "The share group member has a smaller member epoch (%d) than "+
			"the one known by the group coordinator (%d), and it does not match the previous member epoch (%d). "+
			rejoin, r.MemberEpoch, m.current.Epoch, m.current.PreviousEpoch)
	}
	return nil
}

func (g *Group) heartbeat(
	s *step, from group.Caller, r *kmsg.ShareGroupHeartbeatRequest,
) *kmsg.ShareGroupHeartbeatResponse {
	m, cause := g.updateMember(s, from, r)
	var initialized grouphistory.Event
	if g.unassigned && g.targetEpoch.Epoch >= g.epoch {
		initialized.Kind = grouphistory.Initialized
	}
	if cause.Kind != "" || initialized.Kind != "" || g.topicsStale {
		cause = cmp.Or(cause, g.refreshTopics(s), initialized)
		if cause.Kind != "" {
			g.raiseEpoch(s, cause)
		}
		g.startCall(s)
	}
	if g.epoch > g.targetEpoch.Epoch && g.untilAssignment(s.Instant) == 0 {
		g.assign(s)
	}
	changed := (cause.Kind != "" || m.current.Epoch != g.targetEpoch.Epoch) && g.reconcile(s, m)
	g.renewSession(s.Instant, m)

	resp := kmsg.NewPtrShareGroupHeartbeatResponse()
	resp.MemberID, resp.MemberEpoch = &m.id, m.current.Epoch
	resp.HeartbeatIntervalMillis = int32(g.heartbeatInterval(s.Instant, m).Milliseconds())
	// Clients send their subscription when they join and after any error, when they may have missed a response.
	if changed || r.SubscribedTopicNames != nil {
		resp.Assignment = responseAssignment(m.current.Assigned)
	}
	return resp
}

// updateMember adds the member or stores what is new about it. It returns a cause if its subscription has changed.
func (g *Group) updateMember(
	s *step, from group.Caller, r *kmsg.ShareGroupHeartbeatRequest,
) (m *member, cause grouphistory.Event) {
	m, kind := g.members[r.MemberID], grouphistory.NewSubscription
	if m == nil {
		m, kind = &member{id: r.MemberID, info: new(grouprecord.ShareMember)}, grouphistory.Joined
		g.members[m.id] = m
	}
	info := m.info
	changed := info.ClientID != from.ClientID || info.ClientHost != from.Host
	info.ClientID, info.ClientHost = from.ClientID, from.Host
	if r.RackID != nil && (info.RackID == nil || *info.RackID != *r.RackID) {
		info.RackID, changed = new(*r.RackID), true
	}
	if r.SubscribedTopicNames != nil {
		if topics := sortedSet(r.SubscribedTopicNames); !slices.Equal(topics, info.Topics) {
			g.countSubscriber(info.Topics, -1)
			g.countSubscriber(topics, 1)
			info.Topics, changed, cause = topics, true, m.event(kind)
		}
	}
	if changed {
		g.store(s, grouprecord.ShareMemberType, m.id, info)
	}
	return m, cause
}

func sortedSet(names []string) []string { return slices.Compact(slices.Sorted(slices.Values(names))) }

// remove takes a member out of the group.
func (g *Group) remove(s *step, m *member, why grouphistory.Event) {
	// Kafka fails to load these tombstones in any other order.
	for _, t := range []grouprecord.Type{
		grouprecord.ShareCurrentType, grouprecord.ShareTargetType, grouprecord.ShareMemberType,
	} {
		s.records = append(s.records, grouprecord.Key{Type: t, Group: g.id, Name: m.id}.Tombstone())
	}
	delete(g.members, m.id)
	g.countSubscriber(m.info.Topics, -1)
	g.hash = assignor.MetadataHash(g.subscribedTopics())
	g.raiseEpoch(s, why)
}

// heartbeatInterval returns when a member should send its next heartbeat. The coordinator cannot push an assignment,
// so an idle member whose partitions are on their way is asked back early.
func (g *Group) heartbeatInterval(at group.Instant, m *member) time.Duration {
	interval := g.env.Settings().HeartbeatInterval
	switch {
	case len(m.current.Assigned) > 0:
		return interval
	case g.Initializing():
		return min(interval, eagerInterval)
	case g.epoch > g.targetEpoch.Epoch:
		return min(interval, max(g.untilAssignment(at), eagerInterval))
	}
	return interval
}

// Initializing reports whether a call is initializing partitions, and is not the retry of one that has failed.
func (g *Group) Initializing() bool {
	return g.call != nil && len(g.call.Initialize) > 0 && g.retry.delay == 0
}

func responseAssignment(a assignor.Assignment) *kmsg.ShareGroupHeartbeatResponseAssignment {
	topics := make([]kmsg.ShareGroupHeartbeatResponseAssignmentTopicPartition, len(a))
	for i, t := range a {
		topics[i].TopicID, topics[i].Partitions = t.Topic, t.Partitions
	}
	return &kmsg.ShareGroupHeartbeatResponseAssignment{TopicPartitions: topics}
}
