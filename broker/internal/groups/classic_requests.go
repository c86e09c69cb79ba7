package groups

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/group"
)

// The requests of the classic protocol, as events of a machine that may hold any kind of group.

func (m *machine) join(at group.Instant, w group.Waiter, c group.Caller, r *kmsg.JoinGroupRequest) group.Effects {
	if m.modern == nil {
		return m.classic.Join(at, w, c, r)
	}
	return failure(w, kerr.InconsistentGroupProtocol)
}

func (m *machine) sync(at group.Instant, w group.Waiter, r *kmsg.SyncGroupRequest) group.Effects {
	return m.classicOrMissing().Sync(at, w, r)
}

func (m *machine) heartbeat(at group.Instant, w group.Waiter, r *kmsg.HeartbeatRequest) group.Effects {
	return m.classicOrMissing().Heartbeat(at, w, r)
}

func (m *machine) leave(at group.Instant, w group.Waiter, r *kmsg.LeaveGroupRequest) group.Effects {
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
