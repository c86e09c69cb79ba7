package groupcoord

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/coordinator/groupcoord/group"
	"gregor/broker/internal/coordinator/groupcoord/sharegroup"
	"gregor/broker/internal/coordinator/sharecoord/sharestate"
	"gregor/broker/internal/core/kafkaerr"
)

// ShareKeys returns the initialized partitions of a share group. Any other group, or a missing one, has none.
func (c *Coordinator) ShareKeys(id string) (keys []sharestate.Key, err error) {
	err = c.readShareGroup(id, func(g *shareGroup) { keys = g.appendKeys(nil) })
	if err != nil && kafkaerr.Of(err) == kerr.GroupIDNotFound {
		return nil, nil
	}
	return keys, err
}

// StartCopiedShares gives a share group start offsets from another cluster, by topic and partition. Even without any,
// it fails with NON_EMPTY_GROUP if the group has members, and with GROUP_ID_NOT_FOUND if it is of another type.
func (c *Coordinator) StartCopiedShares(ctx context.Context, id string, starts map[string]map[int32]int64) error {
	if err := c.config.GroupConfig.CheckShareGroups(); err != nil {
		return err
	}
	var offsets []sharegroup.Offsets
	for name, byPartition := range starts {
		t := c.topics.Topic(name)
		if t == nil {
			return kafkaerr.UnknownTopic()
		}
		offsets = append(offsets, sharegroup.Offsets{Topic: t, ByPartition: byPartition})
	}
	return c.startShares(ctx, id, offsets, &shareOperation{create: true})
}

// startShares completes op so that it sets the offsets, runs it and waits for it.
func (c *Coordinator) startShares(ctx context.Context, id string, offsets []sharegroup.Offsets, op *shareOperation) error {
	p, unavailable := c.findForChange(id)
	if unavailable != nil {
		return unavailable
	}
	result := make(copyResult, 1)
	op.waiter = result
	op.begin = func(g *shareGroup, at group.Instant) sharegroup.Effects { return g.AlterOffsets(at, offsets) }
	op.finish = func(m *machine, _ group.Instant, call *sharegroup.Call, o sharegroup.Outcome) group.Effects {
		return m.update(group.Effects{Replies: []group.Reply{{To: result, Err: firstFailure(call, o)}}})
	}
	p.Event(id, op.run)
	return result.await(ctx)
}

func (c copyResult) await(ctx context.Context) error {
	select {
	case err := <-c:
		if err != nil {
			return err
		}
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
