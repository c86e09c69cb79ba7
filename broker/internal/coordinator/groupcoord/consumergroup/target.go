package consumergroup

import (
	"maps"
	"slices"

	"gregor/broker/internal/coordinator/groupcoord/assignor"
	"gregor/broker/internal/coordinator/groupcoord/group"
	"gregor/broker/internal/coordinator/groupcoord/grouphistory"
	"gregor/broker/internal/coordinator/groupcoord/grouprecord"
	"gregor/internal/invariants"
)

// metadata is the group's own view of its subscribed topics. The hash, the assignor and the reconciliation all use it,
// so they agree however the topics change meanwhile.
type metadata struct {
	byName map[string]*assignor.Topic
	byID   map[[16]byte]*assignor.Topic
	hash   int64

	stale      bool // a topic may have changed
	incomplete bool // the set of subscribed topics may have changed
}

// TopicsChanged tells the group that a topic was created, deleted or changed. The next heartbeat looks at its topics.
func (g *Group) TopicsChanged() { g.metadata.stale, g.resolution.stale = true, true }

func (g *Group) refreshMetadata() {
	if !g.metadata.stale && !g.metadata.incomplete {
		return
	}
	fresh := metadata{byName: make(map[string]*assignor.Topic), byID: make(map[[16]byte]*assignor.Topic)}
	for name := range g.topics {
		if t := g.env.Topic(name); t != nil {
			fresh.byName[name], fresh.byID[t.ID] = t, t
		}
	}
	fresh.hash = assignor.MetadataHash(slices.Collect(maps.Values(fresh.byName)))
	g.metadata = fresh
}

// updateGroup brings the group epoch and the targets up to date. Any cause raises the epoch.
func (g *Group) updateGroup(s *step, causes ...grouphistory.Event) {
	if g.unbalanced {
		causes, g.unbalanced = append(causes, grouphistory.Event{Kind: grouphistory.Upgraded}), false
	}
	if len(causes) > 0 || g.metadata.stale {
		g.updateEpoch(s, causes...)
	}
	g.updateTargets(s)
}

// updateEpoch raises the group epoch if there is a cause, or if the subscribed topics have changed.
func (g *Group) updateEpoch(s *step, causes ...grouphistory.Event) {
	before := g.metadata.byName
	g.refreshMetadata()
	if len(causes) == 0 {
		if g.metadata.hash == g.epoch.MetadataHash {
			return
		}
		causes = append(causes, assignor.TopicChange(slices.Sorted(maps.Keys(g.topics)), before, g.metadata.byName))
	}
	for _, cause := range causes {
		g.env.History().Cause(s.Instant, cause)
	}
	g.reason = causes[0].String()
	g.epoch = grouprecord.ConsumerGroup{Epoch: g.epoch.Epoch + 1, MetadataHash: g.metadata.hash}
	g.write(s, grouprecord.ConsumerGroupType, "", g.epoch)
}

// updateTargets runs the assignor if the group epoch has moved on and the assignment interval has passed.
func (g *Group) updateTargets(s *step) {
	if g.target.Epoch >= g.epoch.Epoch || g.target.Delay(s.Wall, g.env.Settings().AssignmentInterval) > 0 {
		return
	}
	members := g.members.Sorted()
	input, ids := make([]assignor.Member, len(members)), make([]string, len(members))
	var topics []*assignor.Topic
	for i, m := range members {
		if i == 0 || !sameSubscription(&m.info, &members[i-1].info) {
			topics = g.topicsOf(m)
		}
		input[i], ids[i] = assignor.Member{ID: m.id, InstanceID: m.instance(), Topics: topics, Previous: m.target}, m.id
	}
	for i, target := range assignor.ForConsumers(g.preferredAssignor())(input) {
		if m := members[i]; !m.stored.target || !target.Equal(m.target) {
			g.setTarget(s, m, target)
		}
	}
	if invariants.Enabled {
		g.checkTargets(members)
	}
	g.setTargetEpoch(s, s.Wall)
	s.rebalances = append(s.rebalances, group.Rebalance{Generation: g.epoch.Epoch, Reason: g.reason, Members: ids})
}

// setTargetEpoch records that the targets are those of the group epoch.
func (g *Group) setTargetEpoch(s *step, timestamp int64) {
	g.target = grouprecord.TargetEpoch{Epoch: g.epoch.Epoch, Timestamp: timestamp}
	g.write(s, grouprecord.ConsumerTargetEpochType, "", g.target)
}

// preferredAssignor returns the assignor that most members request. The order of the configuration breaks ties.
func (g *Group) preferredAssignor() string {
	return slices.MaxFunc(g.env.Settings().Assignors, func(a, b string) int { return g.assignors[a] - g.assignors[b] })
}

func sameSubscription(a, b *grouprecord.ConsumerMember) bool {
	return text(a.Regex) == text(b.Regex) && slices.Equal(a.Topics, b.Topics)
}

// topicsOf returns the existing topics that m subscribes to.
func (g *Group) topicsOf(m *member) []*assignor.Topic {
	names := slices.Concat(m.info.Topics, g.matches[m.regex()])
	slices.Sort(names)
	var topics []*assignor.Topic
	for _, name := range slices.Compact(names) {
		if t := g.metadata.byName[name]; t != nil {
			topics = append(topics, t)
		}
	}
	return topics
}

// subscribedPart returns the partitions of a that m subscribes to. A regular expression that is not resolved yet
// matches nothing, so that a member never keeps what it may no longer read.
func (g *Group) subscribedPart(m *member, a assignor.Assignment) assignor.Assignment {
	unsubscribed := func(partitions assignor.TopicPartitions) bool {
		t := g.metadata.byID[partitions.Topic]
		if t == nil {
			return true
		}
		_, named := slices.BinarySearch(m.info.Topics, t.Name)
		_, matched := slices.BinarySearch(g.matches[m.regex()], t.Name)
		return !named && !matched
	}
	if !slices.ContainsFunc(a, unsubscribed) {
		return a
	}
	return slices.DeleteFunc(slices.Clone(a), unsubscribed)
}
