package consumergroup

import (
	"bytes"
	"cmp"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/coordinator/groupcoord/assignor"
	"gregor/broker/internal/coordinator/groupcoord/group"
	"gregor/broker/internal/coordinator/groupcoord/grouphistory"
	"gregor/broker/internal/coordinator/groupcoord/grouprecord"
	"gregor/broker/internal/core/kafkaerr"
)

// A classic member is reconciled like any other, but only when it joins, because only JoinGroup says what it owns. Its
// generation is its member epoch, and it is never the leader. Whenever it has a step to take, its heartbeat is answered
// with REBALANCE_IN_PROGRESS, so that it joins again.

const (
	joinRequiresMemberID = 4 // the first version of JoinGroup that is given its member id before it joins (KIP-394)
	leaveNamesMany       = 3 // the first version of LeaveGroup with a list of members
)

// Join handles a JoinGroup for a group that has members. Nothing of r is kept. The caller has checked the session
// timeout, and that no string of r is longer than grouprecord.MaxNameLength.
func (g *Group) Join(at group.Instant, w group.Waiter, c group.Caller, r *kmsg.JoinGroupRequest) group.Effects {
	s := step{Instant: at}
	resp := kmsg.NewPtrJoinGroupResponse()
	resp.Generation, resp.Members = -1, []kmsg.JoinGroupResponseMember{}
	resp.ErrorCode = kafkaerr.Code(g.join(&s, c, r, resp))
	return g.reply(&s, w, resp)
}

func (g *Group) join(s *step, c group.Caller, r *kmsg.JoinGroupRequest, resp *kmsg.JoinGroupResponse) error {
	id, instance := cmp.Or(r.MemberID, c.Unique), text(r.InstanceID)
	if settings := g.env.Settings(); !settings.Upgrade && !settings.Downgrade {
		return kerr.InconsistentGroupProtocol
	}
	if err := g.members.CheckRoom(id, instance, g.maxSize()); err != nil {
		return err
	}
	if r.ProtocolType != consumerProtocol || !slices.ContainsFunc(r.Protocols, g.supportedByAll) {
		return kerr.InconsistentGroupProtocol
	}
	if r.MemberID == "" && instance == "" && r.Version >= joinRequiresMemberID {
		resp.MemberID = id
		return kerr.MemberIDRequired
	}
	m := g.members.ByID[id]
	switch {
	case instance != "" && r.MemberID == "":
		m = g.members.Static[instance]
	case instance != "":
		if _, err := g.members.Find(id, instance); err != nil {
			return err
		}
	}
	if protocolBytes(r.Protocols) > grouprecord.MaxSubscriptionBytes {
		return kerr.InvalidRequest
	}
	subscription, ok := parseSubscription(r.Protocols[0].Metadata)
	if !ok {
		return kerr.InconsistentGroupProtocol
	}
	o := g.ownedIn(subscription)
	if err := checkState(m, o); err != nil {
		return err
	}

	m = g.admit(s, m, id, c)
	var causes []grouphistory.Event
	resubscribed := false
	if info := m.infoAfterJoin(c, r, subscription); !m.stored.info || !bytes.Equal(info.Encode(), m.info.Encode()) {
		causes, resubscribed = g.updateInfo(s, m, info, r.Reason)
	}
	g.updateGroup(s, causes...)
	g.reconcile(s, m, o, resubscribed)
	g.startSession(s, m)
	g.startRebalanceTimer(s, m) // until it syncs

	resp.MemberID, resp.Generation = m.id, m.current.Epoch
	resp.ProtocolType, resp.Protocol = new(consumerProtocol), new(m.protocol().Name)
	return nil
}

// supportedByAll reports whether every classic member supports a protocol. The group could not become classic again
// without one.
func (g *Group) supportedByAll(p kmsg.JoinGroupRequestProtocol) bool {
	return g.protocols[p.Name] == g.classic
}

// infoAfterJoin returns m.info with what a JoinGroup says.
func (m *member) infoAfterJoin(
	c group.Caller, r *kmsg.JoinGroupRequest, subscription *kmsg.ConsumerMemberMetadata,
) grouprecord.ConsumerMember {
	info := m.info
	info.InstanceID = cmp.Or(nullable(text(r.InstanceID)), info.InstanceID)
	info.RackID = cmp.Or(nullable(text(subscription.Rack)), info.RackID)
	info.ClientID, info.ClientHost = strings.Clone(c.ClientID), c.Host
	info.Topics, info.Regex = topicSet(subscription.Topics), new("")
	info.RebalanceTimeoutMillis = r.RebalanceTimeoutMillis
	if r.Version == 0 || r.RebalanceTimeoutMillis < 0 {
		info.RebalanceTimeoutMillis = r.SessionTimeoutMillis
	}
	info.Classic = newClassicMember(r.SessionTimeoutMillis, r.Protocols)
	return info
}

// findClassic returns the classic member that sent a SyncGroup or a Heartbeat.
func (g *Group) findClassic(id string, instance *string, generation int32) (*member, error) {
	m, err := g.members.Find(id, text(instance))
	switch {
	case err != nil:
		return nil, err
	case !m.isClassic():
		return nil, kerr.UnknownMemberID
	case generation != m.current.Epoch:
		return nil, kerr.IllegalGeneration
	}
	return m, nil
}

// Sync handles a SyncGroup.
func (g *Group) Sync(at group.Instant, w group.Waiter, r *kmsg.SyncGroupRequest) group.Effects {
	s := step{Instant: at}
	resp := kmsg.NewPtrSyncGroupResponse()
	resp.MemberAssignment = []byte{}
	m, err := g.findClassic(r.MemberID, r.InstanceID, r.Generation)
	switch {
	case err != nil:
	case r.ProtocolType != nil && *r.ProtocolType != consumerProtocol,
		r.Protocol != nil && *r.Protocol != m.protocol().Name:
		err = kerr.InconsistentGroupProtocol
	case m.current.Epoch < g.target.Epoch && m.current.State != grouprecord.UnrevokedPartitions:
		// A member with partitions to revoke needs its assignment to learn which.
		err = g.askToRejoin(&s, m)
	default:
		m.StopRebalanceTimer()
		g.startSession(&s, m)
		resp.ProtocolType, resp.Protocol = nullable(text(r.ProtocolType)), nullable(text(r.Protocol))
		resp.MemberAssignment = g.encodeAssignment(m.current.Assigned, m.protocol().Metadata)
	}
	resp.ErrorCode = kafkaerr.Code(err)
	return g.reply(&s, w, resp)
}

// ClassicHeartbeat handles a Heartbeat.
func (g *Group) ClassicHeartbeat(at group.Instant, w group.Waiter, r *kmsg.HeartbeatRequest) group.Effects {
	s := step{Instant: at}
	m, err := g.findClassic(r.MemberID, r.InstanceID, r.Generation)
	if err == nil {
		// Kafka updates the target assignment on a join or a consumer heartbeat. With only classic members neither may
		// arrive, so update it here.
		if g.classic == g.members.Len() {
			g.updateGroup(&s)
		}
		g.startSession(&s, m)
		if g.mustRejoin(m) {
			err = g.askToRejoin(&s, m)
		}
	}
	resp := kmsg.NewPtrHeartbeatResponse()
	resp.ErrorCode = kafkaerr.Code(err)
	return g.reply(&s, w, resp)
}

// mustRejoin reports whether a JoinGroup would bring m closer to its target.
func (g *Group) mustRejoin(m *member) bool {
	if m.current.Epoch < g.target.Epoch {
		return true
	}
	if m.current.State != grouprecord.UnreleasedPartitions {
		return m.current.State != grouprecord.Stable
	}
	// Every join interrupts the member, so it waits until all of its partitions are free.
	return len(m.target.Filter(func(p assignor.Partition) bool { return g.ownedByOther(m, p) })) == 0
}

func (g *Group) askToRejoin(s *step, m *member) error {
	if !m.HasRebalanceTimer() {
		g.startRebalanceTimer(s, m)
	}
	return kerr.RebalanceInProgress
}

// Leave handles a LeaveGroup. Admins use it to remove members of either protocol.
func (g *Group) Leave(at group.Instant, w group.Waiter, r *kmsg.LeaveGroupRequest) group.Effects {
	s := step{Instant: at}
	resp := kmsg.NewPtrLeaveGroupResponse()
	resp.Members = []kmsg.LeaveGroupResponseMember{}
	var leaving []departure
	named := make(map[*member]bool)
	leave := func(id, instance string, reason *string) int16 {
		why := grouphistory.Leave(id, reason)
		if holder := g.members.Static[instance]; id == "" && holder != nil {
			id = holder.id // an admin knows only the instance id
		}
		m, err := g.members.Find(id, instance)
		if err == nil && !named[m] {
			leaving, named[m] = append(leaving, departure{m, why}), true
		}
		return kafkaerr.Code(err)
	}
	if r.Version < leaveNamesMany {
		resp.ErrorCode = leave(r.MemberID, "", nil)
	}
	for _, in := range r.Members {
		out := kmsg.LeaveGroupResponseMember{MemberID: in.MemberID, InstanceID: in.InstanceID}
		out.ErrorCode = leave(in.MemberID, text(in.InstanceID), in.Reason)
		resp.Members = append(resp.Members, out)
	}
	g.fence(&s, leaving)
	return g.reply(&s, w, resp)
}
