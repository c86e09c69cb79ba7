package groupcoord

import (
	"context"
	"math"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/coordinator/groupcoord/assignor"
	"gregor/broker/internal/coordinator/groupcoord/group"
	"gregor/broker/internal/coordinator/groupcoord/sharegroup"
	"gregor/broker/internal/replication/replica"
)

// A topic that is restored after its deletion stays hidden until its groups have their positions back. No member can
// read it meanwhile, so the groups need not be empty.

// ownCommit is the version of a group.Commit that comes from no request.
const ownCommit = -1

// RestoreOffsets gives a group offsets and their metadata in a hidden topic. It keeps those that a consumer of the
// deleted topic has committed since, which are newer.
func (c *Coordinator) RestoreOffsets(ctx context.Context, id string, t *replica.Topic, offsets map[int32]group.Offset) error {
	p, err := c.findForCommit(id)
	if err != nil {
		return err
	}
	result, now := make(copyResult, 1), c.config.Now().UnixMilli()
	p.Event(id, func(m *machine, at group.Instant) group.Effects {
		commit := &group.Commit{Generation: -1, Version: ownCommit}
		for n, o := range offsets {
			partition := group.Partition{Topic: t.Name, Number: n}
			if newer, has := m.Committed(partition); has && newer.TopicID == t.ID {
				continue
			}
			if len(o.Metadata) > math.MaxInt16 {
				return failure(result, kerr.OffsetMetadataTooLarge)
			}
			o.LeaderEpoch, o.Committed, o.Expires, o.TopicID = replica.NoEpoch, now, -1, t.ID
			commit.Offsets = append(commit.Offsets, group.PartitionOffset{Partition: partition, Offset: o})
		}
		return m.commitTo(at, []*replica.Topic{t}, commit, func() group.Effects { return m.Commit(at, result, commit) })
	})
	return result.await(ctx)
}

// RestoreShares gives a share group start offsets in a hidden topic.
func (c *Coordinator) RestoreShares(ctx context.Context, id string, t *replica.Topic, starts map[int32]int64) error {
	if err := c.config.GroupConfig.CheckShareGroups(); err != nil {
		return err
	}
	topic := &assignor.Topic{ID: t.ID, Name: t.Name, Partitions: int32(len(t.Announced()))}
	offsets := []sharegroup.Offsets{{Topic: topic, ByPartition: starts}}
	return c.startShares(ctx, id, offsets, &shareOperation{create: true, withMembers: true})
}
