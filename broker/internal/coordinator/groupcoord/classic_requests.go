package groupcoord

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/coordinator/groupcoord/group"
)

// The requests of the classic protocol, as events of a machine that may hold any kind of group.

func (m *machine) join(at group.Instant, w group.Waiter, c group.Caller, r *kmsg.JoinGroupRequest) group.Effects {
	if m.modern == nil {
		return m.classic.Join(at, w, c, r)
	}
	g, limits := m.consumer(), &m.shard.c.limits
	session := time.Duration(r.SessionTimeoutMillis) * time.Millisecond
	switch err := m.prepare(); {
	case session < limits.MinSession || session > limits.MaxSession:
		return failure(w, kerr.InvalidSessionTimeout)
	case err != nil:
		return failure(w, err)
	case m.share() != nil, g == nil && m.modern.MemberCount() > 0:
		return failure(w, kerr.InconsistentGroupProtocol)
	case m.modern.MemberCount() > 0:
		return m.updateConsumer(at, g.Join(at, w, c, r))
	case r.MemberID != "":
		return failure(w, kerr.UnknownMemberID)
	}
	// An empty consumer or streams group makes way, whatever the migration policy.
	e := m.downgrade(at, group.Roster{}, false, group.Effects{})
	e.Add(m.classic.Join(at, w, c, r))
	return e
}

func (m *machine) sync(at group.Instant, w group.Waiter, r *kmsg.SyncGroupRequest) group.Effects {
	if g := m.consumer(); g != nil && g.MemberCount() > 0 {
		if err := m.prepare(); err != nil {
			return failure(w, err)
		}
		return m.updateConsumer(at, g.Sync(at, w, r))
	}
	return m.classicOrMissing().Sync(at, w, r)
}

func (m *machine) heartbeat(at group.Instant, w group.Waiter, r *kmsg.HeartbeatRequest) group.Effects {
	if g := m.consumer(); g != nil && g.MemberCount() > 0 {
		if err := m.prepare(); err != nil {
			return failure(w, err)
		}
		return m.updateConsumer(at, g.ClassicHeartbeat(at, w, r))
	}
	return m.classicOrMissing().Heartbeat(at, w, r)
}

func (m *machine) leave(at group.Instant, w group.Waiter, r *kmsg.LeaveGroupRequest) group.Effects {
	if g := m.consumer(); g != nil && g.MemberCount() > 0 {
		if err := m.prepare(); err != nil {
			return failure(w, err)
		}
		return m.updateConsumer(at, g.Leave(at, w, r))
	}
	return m.classicOrMissing().Leave(at, w, r)
}

// classicOrMissing returns the classic group. For any other kind it returns one that does not exist, which knows how to
// tell a member that it is unknown.
func (m *machine) classicOrMissing() *group.Group {
	if m.modern == nil {
		return m.classic
	}
	return group.New(m.ID(), &m.shard.c.limits)
}
