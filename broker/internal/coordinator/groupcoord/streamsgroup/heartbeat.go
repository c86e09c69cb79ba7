package streamsgroup

import (
	"cmp"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/coordinator/groupcoord/group"
	"gregor/broker/internal/coordinator/groupcoord/grouphistory"
	"gregor/broker/internal/coordinator/groupcoord/grouprecord"
	"gregor/broker/internal/coordinator/groupcoord/memberset"
	"gregor/broker/internal/coordinator/groupcoord/task"
	"gregor/broker/internal/core/kafkaerr"
)

// Heartbeat handles a StreamsGroupHeartbeat. No memory of the message is kept. The caller may change the statuses of
// the response, but not its other lists.
func (g *Group) Heartbeat(at group.Instant, w group.Waiter, c group.Caller, r *Request) group.Effects {
	s := step{Instant: at}
	resp := kmsg.NewPtrStreamsGroupHeartbeatResponse()
	resp.Status = []kmsg.StreamsGroupHeartbeatResponseStatus{} // null would mean unchanged
	var err error
	if r.MemberEpoch < memberset.JoinEpoch {
		err = g.leave(&s, r, resp)
	} else {
		err = g.heartbeat(&s, c, r, resp)
	}
	if err != nil {
		resp.ErrorCode, resp.ErrorMessage = kafkaerr.Code(err), kafkaerr.Message(err)
	}
	s.Replies = []group.Reply{{To: w, Response: resp}}
	return g.effects(&s)
}

func (g *Group) heartbeat(s *step, c group.Caller, r *Request, resp *kmsg.StreamsGroupHeartbeatResponse) error {
	m, err := g.sender(s, r)
	if err != nil {
		return err
	}
	if err := g.checkTopology(m, r); err != nil {
		if r.Joining != nil {
			g.env.History().Incident(s.Instant, newMember(r.MemberID).event(grouphistory.OtherTopology))
		}
		return err
	}
	settings := g.env.Settings()
	if g.members.Len() == 0 && settings.InitialRebalanceDelay > 0 {
		g.delayedUntil = s.Timer + settings.InitialRebalanceDelay
	}
	m = g.admit(s, m, r.MemberID, c)
	tasks, endpoint := m.current.Assigned, valueOf(m.info.UserEndpoint)
	causes := g.updateInfo(s, m, c, r)
	if g.topology == nil {
		g.setTopology(r.Joining)
		g.write(s, grouprecord.StreamsTopologyType, "", grouprecord.StreamsTopology{Topology: *r.Joining})
	}
	g.setOffsets(m, cmp.Or(r.offsets, m.offsets), cmp.Or(r.endOffsets, m.endOffsets))
	if g.endsWarmup(s, m) {
		causes = append(causes, m.event(grouphistory.WarmedUp))
	}
	g.updateGroup(s, causes)
	g.reconcile(s, m, r.owned)
	g.members.Renew(m, s.Timer, settings.SessionTimeout)
	g.noteShutdown(s, r)

	reassigned := len(s.records) > 0 && !tasks.Equal(m.current.Assigned)
	if endpoint != valueOf(m.info.UserEndpoint) || reassigned && m.info.UserEndpoint != nil {
		g.endpoints.epoch++
	}
	g.respond(m, r, reassigned, resp)
	return nil
}

func (g *Group) respond(m *member, r *Request, reassigned bool, resp *kmsg.StreamsGroupHeartbeatResponse) {
	settings := g.env.Settings()
	resp.MemberID, resp.MemberEpoch = m.id, m.current.Epoch
	resp.HeartbeatIntervalMillis = int32(settings.HeartbeatInterval.Milliseconds())
	resp.TaskOffsetIntervalMillis = int32(settings.TaskOffsetInterval.Milliseconds())
	resp.AcceptableRecoveryLag = settings.AcceptableRecoveryLag
	for _, s := range g.statusesOf(m, r.Version) {
		status := kmsg.StreamsGroupHeartbeatResponseStatus{StatusCode: s.Code, StatusDetail: s.Detail}
		resp.Status = append(resp.Status, status)
	}
	// A client reports its tasks after a request has failed. If they differ, it may have missed its assignment. Kafka
	// does not repeat that, and the tasks then lie idle.
	if a := m.current.Assigned; reassigned || r.Joining != nil || r.owned != nil && !r.owned.Equal(a) {
		resp.ActiveTasks, resp.StandbyTasks = taskList(a.Active), taskList(a.Standby)
		resp.WarmupTasks = taskList(a.Warmup)
	}
	g.tellEndpoints(m, r.EndpointInformationEpoch, resp)
}

// sender returns the member that sent a heartbeat. For a join, that is the member to be continued or replaced, or nil.
func (g *Group) sender(s *step, r *Request) (*member, error) {
	instance := valueOf(r.InstanceID)
	if r.MemberEpoch == memberset.JoinEpoch {
		maxSize := min(int(g.env.Settings().MaxSize), memberset.MaxMembers)
		if err := g.members.CheckRoom(r.MemberID, instance, maxSize); err != nil {
			return nil, err
		}
		return g.members.FindForJoin(r.MemberID, instance, (*member).isAway)
	}
	if !g.exists {
		return nil, kafkaerr.New(kerr.GroupIDNotFound, "Streams group %s not found.", g.id)
	}
	m, err := g.members.Find(r.MemberID, instance)
	if err != nil {
		return nil, err
	}
	if err = g.checkEpoch(m, r); err != nil {
		g.env.History().Incident(s.Instant, m.event(grouphistory.Fenced))
	}
	return m, err
}

// checkEpoch fences a member that has the wrong epoch, or whose records do not say what it may be doing.
func (g *Group) checkEpoch(m *member, r *Request) error {
	c := &m.current
	lostResponse := r.MemberEpoch < c.Epoch && r.MemberEpoch == c.PreviousEpoch &&
		r.owned != nil && byRole(*r.owned, c.Assigned, task.Set.Subtract).IsEmpty()
	switch {
	case r.MemberEpoch != c.Epoch && !lostResponse:
		return g.members.WrongEpoch(r.MemberEpoch, c.Epoch)
	case g.topology == nil, c.State < grouprecord.StableTasks, c.State > grouprecord.UnreleasedTasks:
		return kafkaerr.New(kerr.FencedMemberEpoch,
			"The streams group member is in a unknown state. The member must abandon all its tasks and rejoin.")
	}
	return nil
}

// admit returns the member with the given id. It is m itself, or takes the place of m, or is new if m is nil.
func (g *Group) admit(s *step, m *member, id string, c group.Caller) *member {
	if m == nil {
		return g.addMember(s, newMember(id))
	}
	if m.isAway() {
		m = g.replaceStatic(s, m, id)
		e := m.event(grouphistory.Replaced)
		e.Member.ClientID, e.Member.Host = strings.Clone(c.ClientID), c.Host
		g.env.History().Incident(s.Instant, e)
	}
	return m
}

// updateInfo stores what a heartbeat says about its member. It returns why the group needs new targets, if it does.
func (g *Group) updateInfo(s *step, m *member, c group.Caller, r *Request) []grouphistory.Event {
	old, info, joined := m.info, m.infoAfter(c, r), !m.stored.info
	// Pointers can be compared, because infoAfter keeps those whose value has not changed.
	samePlace := old.TopologyEpoch == info.TopologyEpoch && old.ProcessID == info.ProcessID &&
		old.RackID == info.RackID && slices.Equal(old.ClientTags, info.ClientTags)
	if !joined && samePlace && old.InstanceID == info.InstanceID && old.UserEndpoint == info.UserEndpoint &&
		old.ClientID == info.ClientID && old.ClientHost == info.ClientHost &&
		old.RebalanceTimeoutMillis == info.RebalanceTimeoutMillis {
		return nil
	}
	g.setInfo(s, m, info)
	if r.Joining != nil && old.ProcessID != info.ProcessID {
		g.dropDuplicates(s, m)
	}
	switch {
	case joined:
		return []grouphistory.Event{m.event(grouphistory.Joined)}
	case samePlace && r.InstanceID != nil:
		return nil // a static member may restart on another host without a rebalance
	}
	return []grouphistory.Event{m.event(grouphistory.NewMetadata)}
}

// infoAfter returns m.info with what a heartbeat says. Null fields keep their values, except the endpoint of a join.
func (m *member) infoAfter(c group.Caller, r *Request) grouprecord.StreamsMember {
	info := m.info
	if r.InstanceID != nil && *r.InstanceID != valueOf(info.InstanceID) {
		info.InstanceID = new(strings.Clone(*r.InstanceID))
	}
	if r.RackID != nil && *r.RackID != valueOf(info.RackID) {
		info.RackID = new(strings.Clone(*r.RackID))
	}
	if r.ProcessID != nil && *r.ProcessID != info.ProcessID {
		info.ProcessID = strings.Clone(*r.ProcessID)
	}
	if info.ClientHost = c.Host; info.ClientID != c.ClientID {
		info.ClientID = strings.Clone(c.ClientID)
	}
	if r.RebalanceTimeoutMillis != memberset.UnchangedTimeout {
		info.RebalanceTimeoutMillis = r.RebalanceTimeoutMillis
	}
	if r.tags != nil {
		info.ClientTags = r.tags
	}
	if r.Joining != nil {
		info.TopologyEpoch = r.Joining.Epoch
	}
	switch sent, old := r.UserEndpoint, info.UserEndpoint; {
	case sent == nil && r.Joining != nil:
		info.UserEndpoint = nil
	case sent != nil && (old == nil || old.Host != sent.Host || old.Port != sent.Port):
		info.UserEndpoint = &grouprecord.Endpoint{Host: strings.Clone(sent.Host), Port: sent.Port}
	}
	return info
}

// leave handles a heartbeat with a negative epoch.
func (g *Group) leave(s *step, r *Request, resp *kmsg.StreamsGroupHeartbeatResponse) error {
	if !g.exists {
		return kafkaerr.New(kerr.GroupIDNotFound, "Group %s not found.", g.id)
	}
	g.noteShutdown(s, r) // as in Kafka, the fatal error of a member counts even if its session has ended meanwhile
	m, err := g.members.Find(r.MemberID, valueOf(r.InstanceID))
	if err != nil {
		return err
	}
	resp.MemberID, resp.MemberEpoch = m.id, r.MemberEpoch
	if r.MemberEpoch == memberset.LeaveEpoch {
		g.fence(s, []*member{m}, func(m *member) grouphistory.Event { return m.event(grouphistory.Left) })
		return nil
	}
	// The tasks stay reserved until the session ends. Epoch 0 lets the next incarnation commit for all of them.
	away := m.current
	away.Epoch, away.Pending = memberset.StaticLeaveEpoch, task.Assignment{}
	away.AssignedAt = assignmentEpochs(&away, func(task.ID) int32 { return 0 })
	g.setCurrent(s, m, away)
	g.env.History().Incident(s.Instant, m.event(grouphistory.Away))
	return nil
}
