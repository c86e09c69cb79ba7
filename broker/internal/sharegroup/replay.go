package sharegroup

import (
	"fmt"

	"gregor/broker/group"
	"gregor/broker/internal/grouprecord"
)

// Replay applies a record of the group; a nil value is a tombstone. Compaction may have left the records in any order.
// A record that cannot be read changes nothing.
func (g *Group) Replay(key grouprecord.Key, value []byte) error {
	switch key.Type {
	case grouprecord.ShareGroupType:
		return replay(value, grouprecord.ShareGroup{Epoch: firstEpoch}, func(v grouprecord.ShareGroup) {
			g.epoch, g.hash = v.Epoch, v.MetadataHash
		})
	case grouprecord.ShareTargetEpochType:
		return replay(value, grouprecord.TargetEpoch{Epoch: firstEpoch}, func(v grouprecord.TargetEpoch) {
			g.targetEpoch = v
		})
	case grouprecord.SharePartitionsType:
		return replay(value, grouprecord.SharePartitions{}, g.setTopics)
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
		err = replay(value, grouprecord.ShareCurrent{}, func(v grouprecord.ShareCurrent) { m.current = v })
	case key.Type == grouprecord.ShareTargetType && value == nil:
		m.target = nil
	case key.Type == grouprecord.ShareTargetType:
		err = replay(value, grouprecord.Target{}, func(v grouprecord.Target) { m.target = &v })
	case value == nil:
		m.info = nil
	default:
		err = replay(value, grouprecord.ShareMember{}, func(v grouprecord.ShareMember) {
			v.Topics = sortedSet(v.Topics)
			m.info = &v
		})
	}
	if m.info == nil && m.target == nil && m.current.Epoch == 0 {
		delete(g.members, m.id)
	}
	return err
}

// replay calls apply with the decoded value, or with absent for a tombstone.
func replay[V any, P interface {
	*V
	Decode([]byte) error
}](value []byte, absent V, apply func(V)) error {
	v := absent
	if value != nil {
		if err := P(&v).Decode(value); err != nil {
			return err
		}
	}
	apply(v)
	return nil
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
	g.topicsStale, g.unassigned, g.reason = true, g.hasUnassigned(), "the group was loaded"
	for _, t := range g.topics {
		if t.deleting || len(t.initializing) > 0 {
			// The previous coordinator's call may still be on its way.
			g.retry = retry{due: at.Timer + firstRetry, stateEpoch: g.epoch}
		}
	}
	return Effects{}
}
