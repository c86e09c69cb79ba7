package consumergroup

import (
	"maps"
	"slices"
	"time"

	"gregor/broker/group"
	"gregor/broker/internal/coordinator/groupcoord/assignor"
	"gregor/broker/internal/coordinator/groupcoord/grouphistory"
	"gregor/broker/internal/coordinator/groupcoord/grouprecord"
)

// A rebalance lasts from a new group epoch until the group is stable. Members wait for each other only when one has to
// give up partitions, so those are the waits that are recorded.

func (m *member) identity() grouphistory.Member {
	return grouphistory.Member{ID: m.id, InstanceID: m.instance(), ClientID: m.info.ClientID, Host: m.info.ClientHost}
}

func (m *member) event(k grouphistory.Kind) grouphistory.Event {
	return grouphistory.Event{Kind: k, Member: m.identity()}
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
		g.env.History().Waited(grouphistory.Revocation, m.identity(), s.Timer-m.revokingSince)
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
func (g *Group) topicChange(before map[string]*assignor.Topic) grouphistory.Event {
	for _, name := range slices.Sorted(maps.Keys(g.topics)) {
		switch old, now := before[name], g.metadata.byName[name]; {
		case before == nil, old == nil && now == nil:
		case now == nil:
			return grouphistory.Event{Kind: grouphistory.TopicDeleted, Topic: old.Name}
		case old == nil || old.ID != now.ID:
			return grouphistory.Event{Kind: grouphistory.TopicCreated, Topic: now.Name}
		case now.Partitions > old.Partitions:
			return grouphistory.Event{Kind: grouphistory.TopicGrew, Topic: now.Name, Partitions: now.Partitions}
		}
	}
	return grouphistory.Event{Kind: grouphistory.TopicsChanged}
}

// Status returns the members, sorted by id, and what a rebalance is waiting for.
func (g *Group) Status(at group.Instant) grouphistory.Status {
	var status grouphistory.Status
	current, settings := g.env.History().Current(), g.env.Settings()
	if current != nil && g.State() == Assigning {
		status.Waits = append(status.Waits, grouphistory.Wait{
			Task: grouphistory.AssignmentInterval, Took: at.Timer - current.Began.Timer, Left: grouphistory.NoLimit,
		})
	}
	for _, m := range g.sortedMembers() {
		one := grouphistory.MemberStatus{
			Member: m.identity(), Silent: at.Timer - m.renewed, Session: m.timer.session - m.renewed,
			Away: m.current.Epoch == staticLeaveEpoch,
		}
		if !m.isClassic() {
			one.Interval = settings.HeartbeatInterval
		}
		status.Members = append(status.Members, one)
		if task, since := g.awaited(m); current != nil && task != "" {
			status.Waits = append(status.Waits, grouphistory.Wait{
				Task: task, Member: one.Member,
				Took: at.Timer - max(since, current.Began.Timer), Left: max(m.timer.deadline()-at.Timer, 0),
			})
		}
	}
	return status
}

// awaited returns what m has to do to reach its target, and since when. It returns no task for a member that is there,
// or that is itself waiting for the partitions of another.
func (g *Group) awaited(m *member) (task grouphistory.Task, since time.Duration) {
	switch {
	case m.current.Epoch == staticLeaveEpoch:
		return grouphistory.Return, m.renewed
	case m.revokingSince != never, m.current.State == grouprecord.UnrevokedPartitions:
		return grouphistory.Revocation, min(m.revokingSince, m.renewed)
	case !g.mustRejoin(m):
		return "", 0
	case m.isClassic():
		return grouphistory.Join, 0
	}
	return grouphistory.Heartbeat, m.renewed
}
