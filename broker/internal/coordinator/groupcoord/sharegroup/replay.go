package sharegroup

import (
	"fmt"

	"gregor/broker/internal/coordinator/groupcoord/group"
	"gregor/broker/internal/coordinator/groupcoord/grouphistory"
	"gregor/broker/internal/coordinator/groupcoord/grouprecord"
)

// Replay applies a record of the group; a nil value is a tombstone. Compaction may have left the records in any order.
// A record that cannot be read changes nothing.
func (g *Group) Replay(key grouprecord.Key, value []byte) error {
	switch key.Type {
	case grouprecord.ShareGroupType:
		v := grouprecord.ShareGroup{Epoch: g.epoch, MetadataHash: g.hash}
		err := grouprecord.Replay(&v, value, grouprecord.ShareGroup{Epoch: firstEpoch})
		g.epoch, g.hash = v.Epoch, v.MetadataHash
		return err
	case grouprecord.ShareTargetEpochType:
		return grouprecord.Replay(&g.targetEpoch, value, grouprecord.TargetEpoch{Epoch: firstEpoch})
	case grouprecord.SharePartitionsType:
		var topics grouprecord.SharePartitions
		err := grouprecord.Replay(&topics, value, topics)
		if err == nil {
			g.setTopics(topics)
		}
		return err
	case grouprecord.ShareMemberType, grouprecord.ShareTargetType, grouprecord.ShareCurrentType:
		return g.replayMember(key, value)
	}
	return fmt.Errorf("a record of type %d does not belong to a share group", key.Type)
}

func (g *Group) replayMember(key grouprecord.Key, value []byte) (err error) {
	m := g.members[key.Name]
	if m == nil {
		m = &member{id: key.Name}
		g.members[m.id] = m
	}
	switch {
	case key.Type == grouprecord.ShareCurrentType:
		err = grouprecord.Replay(&m.current, value, grouprecord.ShareCurrent{})
	case key.Type == grouprecord.ShareTargetType && value == nil:
		m.target = nil
	case key.Type == grouprecord.ShareTargetType:
		target := new(grouprecord.Target)
		if err = target.Decode(value); err == nil {
			m.target = target
		}
	case value == nil:
		m.info = nil
	default:
		info := new(grouprecord.ShareMember)
		if err = info.Decode(value); err == nil {
			info.Topics, m.info = sortedSet(info.Topics), info
		}
	}
	if m.info == nil && m.target == nil && m.current.Epoch == 0 {
		delete(g.members, m.id)
	}
	return err
}

// Loaded ends the replay. It gives each member a full session, and schedules the calls that were not finished. It
// writes nothing, so a group whose writes fail does not reload in a tight loop.
func (g *Group) Loaded(at group.Instant) Effects {
	for id, m := range g.members {
		if m.info == nil {
			delete(g.members, id)
			continue
		}
		g.countSubscriber(m.info.Topics, 1)
		g.renewSession(at, m)
	}
	loaded := grouphistory.Event{Kind: grouphistory.Loaded}
	g.topicsStale, g.unassigned, g.reason = true, g.hasUnassigned(), loaded.String()
	if history := g.env.History(); g.epoch <= g.targetEpoch.Epoch {
		history.End(at, g.epoch, len(g.members))
	} else if history.Current() == nil {
		history.Cause(at, loaded)
	}
	for _, t := range g.topics {
		if t.deleting || len(t.initializing) > 0 {
			// The previous coordinator's call may still be on its way.
			g.retry = retry{due: at.Timer + firstRetry, stateEpoch: g.epoch}
		}
	}
	return Effects{}
}
