package sharegroup

import (
	"maps"
	"slices"
	"time"

	"gregor/broker/internal/coordinator/groupcoord/assignor"
	"gregor/broker/internal/coordinator/groupcoord/group"
	"gregor/broker/internal/coordinator/groupcoord/grouphistory"
	"gregor/broker/internal/coordinator/groupcoord/grouprecord"
	"gregor/internal/invariants"
)

// raiseEpoch starts a new group epoch, which is also above the state epoch of every call that has failed.
func (g *Group) raiseEpoch(s *step, cause grouphistory.Event) {
	g.env.History().Cause(s.Instant, cause)
	g.epoch, g.reason = max(g.epoch, g.retry.stateEpoch)+1, cause.String()
	g.store(s, grouprecord.ShareGroupType, "", grouprecord.ShareGroup{Epoch: g.epoch, MetadataHash: g.hash})
	if len(g.members) == 0 {
		g.finishAssignment(s, nil, 0) // without a timestamp, so that the next member need not wait
	}
}

// untilAssignment returns how long the assignment interval delays the next assignment. The interval is there to
// assign many joining members at once, so it does not hold back partitions that have just been initialized.
func (g *Group) untilAssignment(at group.Instant) time.Duration {
	if g.unassigned {
		return 0
	}
	return g.targetEpoch.Delay(at.Wall, g.env.Settings().AssignmentInterval)
}

// assign computes the targets for the group epoch.
func (g *Group) assign(s *step) {
	topics, members := g.assignableTopics(), g.sortedMembers()
	input, ids := make([]assignor.Member, len(members)), make([]string, len(members))
	for i, m := range members {
		input[i].ID, ids[i] = m.id, m.id
		if m.target != nil {
			input[i].Previous = m.target.Partitions
		}
		for _, name := range m.info.Topics {
			if t := topics[name]; t != nil {
				input[i].Topics = append(input[i].Topics, t)
			}
		}
	}
	for i, partitions := range assignor.Simple(input) {
		if m := members[i]; m.target == nil || !partitions.Equal(m.target.Partitions) {
			m.target = &grouprecord.Target{Partitions: partitions}
			g.store(s, grouprecord.ShareTargetType, m.id, m.target)
		}
	}
	if invariants.Enabled {
		g.checkTargets(members)
	}
	g.finishAssignment(s, ids, s.Wall)
}

func (g *Group) finishAssignment(s *step, members []string, timestamp int64) {
	g.targetEpoch, g.unassigned = grouprecord.TargetEpoch{Epoch: g.epoch, Timestamp: timestamp}, false
	g.store(s, grouprecord.ShareTargetEpochType, "", g.targetEpoch)
	g.env.History().End(s.Instant, g.epoch, len(members))
	s.Rebalances = append(s.Rebalances, group.Rebalance{Generation: g.epoch, Reason: g.reason, Members: members})
}

// assignableTopics returns the subscribed topics by name, each cut off before its first partition without state.
func (g *Group) assignableTopics() map[string]*assignor.Topic {
	assignable := make(map[string]*assignor.Topic, len(g.subscribers))
	for _, t := range g.subscribedTopics() {
		state := g.topics[t.ID]
		if state == nil {
			continue
		}
		var n int32
		for int(n) < len(state.initialized) && state.initialized[n] == n {
			n++
		}
		if n > 0 {
			assignable[t.Name] = &assignor.Topic{ID: t.ID, Name: t.Name, Partitions: n}
		}
	}
	return assignable
}

// subscribedTopics returns the subscribed topics that exist, sorted by name.
func (g *Group) subscribedTopics() []*assignor.Topic {
	var topics []*assignor.Topic
	for _, name := range slices.Sorted(maps.Keys(g.subscribers)) {
		if t := g.env.Topic(name); t != nil {
			topics = append(topics, t)
		}
	}
	return topics
}

// hasUnassigned reports whether the targets lack a partition that could be assigned.
func (g *Group) hasUnassigned() bool {
	assigned := make(map[assignor.Partition]bool)
	for _, m := range g.members {
		if m.target != nil {
			for p := range m.target.Partitions.All() {
				assigned[p] = true
			}
		}
	}
	for _, t := range g.assignableTopics() {
		for index := range t.Partitions {
			if !assigned[assignor.Partition{Topic: t.ID, Index: index}] {
				return true
			}
		}
	}
	return false
}

// reconcile moves a member to its target at once: partitions are shared, so nobody has to give one up first. It reports
// whether the member's partitions have changed.
func (g *Group) reconcile(s *step, m *member) bool {
	var partitions assignor.Assignment
	if m.target != nil {
		// The target may be older than the member's subscription.
		partitions = m.target.Partitions.Filter(func(p assignor.Partition) bool {
			t := g.topics[p.Topic]
			if t == nil {
				return false
			}
			_, subscribed := slices.BinarySearch(m.info.Topics, t.name)
			return subscribed
		})
	}
	changed := !partitions.Equal(m.current.Assigned)
	if m.current.Epoch != g.targetEpoch.Epoch {
		m.current.PreviousEpoch, m.current.Epoch = m.current.Epoch, g.targetEpoch.Epoch
	} else if !changed {
		return false
	}
	m.current.Assigned = partitions
	g.store(s, grouprecord.ShareCurrentType, m.id, m.current)
	return changed
}
