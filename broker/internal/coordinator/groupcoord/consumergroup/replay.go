package consumergroup

import (
	"gregor/broker/internal/coordinator/groupcoord/group"
	"gregor/broker/internal/coordinator/groupcoord/grouphistory"
	"gregor/broker/internal/coordinator/groupcoord/grouprecord"
	"gregor/broker/internal/coordinator/groupcoord/memberset"
)

// Replay applies a record of the group; a nil value is a tombstone. Records of different keys may come in any order, as
// they do in a compacted log. Nothing of value is kept. Replay is for a group that has had no event, and Loaded must
// follow the last record. A record that cannot be read changes nothing.
func (g *Group) Replay(k grouprecord.Key, value []byte) error {
	switch k.Type {
	case grouprecord.ConsumerGroupType:
		if err := grouprecord.Replay(&g.epoch, value, grouprecord.ConsumerGroup{Epoch: initialEpoch}); err != nil {
			return err
		}
		g.exists = value != nil
	case grouprecord.ConsumerTargetEpochType:
		return grouprecord.Replay(&g.target, value, grouprecord.TargetEpoch{Epoch: initialEpoch})
	case grouprecord.ConsumerRegexType:
		var regex grouprecord.Regex
		if err := grouprecord.Replay(&regex, value, regex); err != nil {
			return err
		}
		g.matches[k.Name] = topicSet(regex.Topics)
		if value == nil {
			delete(g.matches, k.Name)
		}
	case grouprecord.ConsumerMemberType, grouprecord.ConsumerTargetType, grouprecord.ConsumerCurrentType:
		return g.replayMember(k, value)
	}
	return nil
}

func (g *Group) replayMember(k grouprecord.Key, value []byte) error {
	blank := newMember(k.Name)
	m := blank
	if known := g.members.ByID[k.Name]; known != nil {
		m = known
	}
	switch k.Type {
	case grouprecord.ConsumerMemberType:
		if err := grouprecord.Replay(&m.info, value, blank.info); err != nil {
			return err
		}
		m.info.Topics, m.stored.info = topicSet(m.info.Topics), value != nil
	case grouprecord.ConsumerTargetType:
		var target grouprecord.Target
		if err := grouprecord.Replay(&target, value, target); err != nil {
			return err
		}
		m.target, m.stored.target = target.Partitions, value != nil
	case grouprecord.ConsumerCurrentType:
		if err := grouprecord.Replay(&m.current, value, blank.current); err != nil {
			return err
		}
		m.stored.current = value != nil
	}
	if m.stored.info || m.stored.target || m.stored.current {
		g.members.ByID[m.id] = m
	} else {
		delete(g.members.ByID, m.id)
	}
	return nil
}

// Loaded ends the replay. The sessions of all members begin again. It writes nothing.
func (g *Group) Loaded(at group.Instant) group.Effects {
	s := step{Instant: at}
	// The indexes are built only now, because a partition can seem to have two owners in the middle of a compacted log.
	for _, m := range g.members.Sorted() {
		g.exists = true
		if m.current.State < grouprecord.Stable || m.current.State > grouprecord.UnreleasedPartitions {
			m.current.State = grouprecord.UnknownState
		}
		g.startSession(&s, g.addMember(m))
		m.WatchRevocation(s.Timer, m.beyondTarget())
		if m.current.State == grouprecord.UnrevokedPartitions && m.current.Epoch != memberset.StaticLeaveEpoch &&
			!m.isClassic() {
			g.startRebalanceTimer(&s, m)
		}
	}
	for expr, topics := range g.matches {
		if g.regexes[expr] == 0 {
			delete(g.matches, expr)
		} else {
			g.indexTopics(topics, 1)
		}
	}
	loaded := grouphistory.Event{Kind: grouphistory.Loaded}
	g.reason = loaded.String()
	if g.rebalancing() && g.env.History().Current() == nil {
		g.env.History().Cause(at, loaded)
	}
	g.endIfSettled(&s)
	g.TopicsChanged()
	return g.effects(&s)
}
