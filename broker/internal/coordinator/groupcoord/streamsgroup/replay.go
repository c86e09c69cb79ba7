package streamsgroup

import (
	"cmp"

	"gregor/broker/internal/coordinator/groupcoord/group"
	"gregor/broker/internal/coordinator/groupcoord/grouphistory"
	"gregor/broker/internal/coordinator/groupcoord/grouprecord"
)

// Replay applies a record of the group; a nil value is a tombstone. Records of different keys may come in any order, as
// they do in a compacted log. Nothing of value is kept. Replay is for a group that has had no event, and Loaded must
// follow the last record. A record that cannot be read changes nothing.
func (g *Group) Replay(k grouprecord.Key, value []byte) (err error) {
	switch k.Type {
	case grouprecord.StreamsGroupType:
		if err = grouprecord.Replay(&g.epoch, value, unstoredEpoch()); err == nil {
			g.exists, g.epoch.AssignmentConfigs = value != nil, sortByKey(g.epoch.AssignmentConfigs)
		}
	case grouprecord.StreamsTargetEpochType:
		err = grouprecord.Replay(&g.target, value, grouprecord.TargetEpoch{Epoch: initialEpoch})
	case grouprecord.StreamsTopologyType:
		var stored grouprecord.StreamsTopology
		if value == nil {
			g.topology = nil
		} else if err = stored.Decode(value); err == nil {
			g.topology = &stored.Topology
		}
	case grouprecord.StreamsMemberType, grouprecord.StreamsTargetType, grouprecord.StreamsCurrentType:
		m := cmp.Or(g.members.ByID[k.Name], newMember(k.Name))
		if err = m.replay(k.Type, value); m.stored.info || m.stored.target || m.stored.current {
			g.members.ByID[m.id] = m
		} else {
			delete(g.members.ByID, m.id)
		}
	}
	return err
}

func (m *member) replay(t grouprecord.Type, value []byte) (err error) {
	switch blank := newMember(""); t {
	case grouprecord.StreamsMemberType:
		if err = grouprecord.Replay(&m.info, value, blank.info); err == nil {
			m.info.ClientTags, m.stored.info = sortByKey(m.info.ClientTags), value != nil
		}
	case grouprecord.StreamsTargetType:
		var target grouprecord.StreamsTarget
		if err = grouprecord.Replay(&target, value, target); err == nil {
			m.target, m.stored.target = target.Tasks, value != nil
		}
	case grouprecord.StreamsCurrentType:
		if err = grouprecord.Replay(&m.current, value, blank.current); err == nil {
			m.stored.current = value != nil
		}
	}
	return err
}

// Loaded ends the replay. The timeouts of all members begin again. It writes nothing.
func (g *Group) Loaded(at group.Instant) group.Effects {
	s := step{Instant: at}
	if g.topology != nil {
		g.setTopology(g.topology)
	}
	// The indexes are built only now, because a task can seem to have two owners in the middle of a compacted log.
	for _, m := range g.members.Sorted() {
		g.exists, m.loaded = true, true
		m.current.AssignedAt = assignmentEpochs(&m.current, m.current.AssignmentEpoch) // older records have none
		g.members.Renew(g.addMember(&s, m), at.Timer, g.env.Settings().SessionTimeout)
		m.WatchRevocation(at.Timer, m.beyondTarget())
		g.watchRebalance(&s, m)
	}
	loaded := grouphistory.Event{Kind: grouphistory.Loaded}
	if g.reason = loaded.String(); g.rebalancing() && g.env.History().Current() == nil {
		g.env.History().Cause(at, loaded)
	}
	g.endIfSettled(at)
	return group.Effects{}
}
