package consumergroup

import (
	"maps"
	"slices"
	"time"

	"gregor/broker/group"
	"gregor/broker/internal/coordinator/groupcoord/assignor"
	"gregor/broker/internal/coordinator/groupcoord/grouprecord"
	"gregor/broker/internal/coordinator/groupcoord/rebalancelog"
)

// A rebalance lasts from a new group epoch until the group is stable. Members wait for each other only when one has to
// give up partitions, so those are the waits that are recorded.

func (m *member) identity() rebalancelog.Member {
	return rebalancelog.Member{ID: m.id, InstanceID: m.instance(), ClientID: m.info.ClientID, Host: m.info.ClientHost}
}

func (m *member) event(k rebalancelog.Kind) rebalancelog.Event {
	return rebalancelog.Event{Kind: k, Member: m.identity()}
}

// beyondTarget reports whether m owns partitions that its target does not have.
func (m *member) beyondTarget() bool {
	return len(m.current.Assigned.Subtract(m.target)) > 0 || len(m.current.Pending.Subtract(m.target)) > 0
}

// watchRevocation starts or cancels the wait for m after its target has changed.
func (m *member) watchRevocation(s *step) {
	if m.beyondTarget() {
		m.revokingSince = min(m.revokingSince, s.Timer)
	} else {
		m.revokingSince = never
	}
}

// endRevocation records the wait for m's partitions, if there was one.
func (g *Group) endRevocation(s *step, m *member) {
	if m.revokingSince != never {
		g.env.History().Waited(rebalancelog.Revocation, m.identity(), s.Timer-m.revokingSince)
		m.revokingSince = never
	}
}

func (g *Group) rebalancing() bool {
	state := g.State()
	return state == Assigning || state == Reconciling
}

// endIfSettled ends the recorded rebalance unless the group is still in one.
func (g *Group) endIfSettled(s *step) {
	if !g.rebalancing() {
		g.env.History().End(s.Instant, g.epoch.Epoch, len(g.members))
	}
}

// topicChange returns how the subscribed topics differ from those before, by the first topic that explains it. Before
// is nil in a group that has just been loaded.
func (g *Group) topicChange(before map[string]*assignor.Topic) rebalancelog.Event {
	for _, name := range slices.Sorted(maps.Keys(g.topics)) {
		switch old, now := before[name], g.metadata.byName[name]; {
		case before == nil, old == nil && now == nil:
		case now == nil:
			return rebalancelog.Event{Kind: rebalancelog.TopicDeleted, Topic: old.Name}
		case old == nil || old.ID != now.ID:
			return rebalancelog.Event{Kind: rebalancelog.TopicCreated, Topic: now.Name}
		case now.Partitions > old.Partitions:
			return rebalancelog.Event{Kind: rebalancelog.TopicGrew, Topic: now.Name, Partitions: now.Partitions}
		}
	}
	return rebalancelog.Event{Kind: rebalancelog.TopicsChanged}
}

// Status returns the members, sorted by id, and what a rebalance is waiting for.
func (g *Group) Status(at group.Instant) rebalancelog.Status {
	var status rebalancelog.Status
	current, settings := g.env.History().Current(), g.env.Settings()
	if current != nil && g.State() == Assigning {
		status.Waits = append(status.Waits, rebalancelog.Wait{
			Task: rebalancelog.AssignmentInterval, Took: at.Timer - current.Began.Timer, Left: rebalancelog.NoLimit,
		})
	}
	for _, m := range g.sortedMembers() {
		one := rebalancelog.MemberStatus{
			Member: m.identity(), Silent: at.Timer - m.renewed, Session: m.timer.session - m.renewed,
			Away: m.current.Epoch == staticLeaveEpoch,
		}
		if !m.isClassic() {
			one.Interval = settings.HeartbeatInterval
		}
		status.Members = append(status.Members, one)
		if task, since := g.awaited(m); current != nil && task != "" {
			status.Waits = append(status.Waits, rebalancelog.Wait{
				Task: task, Member: one.Member,
				Took: at.Timer - max(since, current.Began.Timer), Left: max(m.timer.deadline()-at.Timer, 0),
			})
		}
	}
	return status
}

// awaited returns what m has to do to reach its target, and since when. It returns no task for a member that is there,
// or that is itself waiting for the partitions of another.
func (g *Group) awaited(m *member) (task rebalancelog.Task, since time.Duration) {
	switch {
	case m.current.Epoch == staticLeaveEpoch:
		return rebalancelog.Return, m.renewed
	case m.revokingSince != never, m.current.State == grouprecord.UnrevokedPartitions:
		return rebalancelog.Revocation, min(m.revokingSince, m.renewed)
	case !g.mustRejoin(m):
		return "", 0
	case m.isClassic():
		return rebalancelog.Join, 0
	}
	return rebalancelog.Heartbeat, m.renewed
}
