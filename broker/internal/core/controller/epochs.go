package controller

import (
	"context"
	"errors"
	"fmt"
	"math"

	"gregor/internal/meta"
)

// BumpLeaderEpochs begins a new leader epoch for every partition that this broker leads, in one step, and changes the given topics accordingly.
// It is for the start after an unclean stop: what was lost with the old epoch's tail must not be taken for what is written next.
func (c *Controller) BumpLeaderEpochs(ctx context.Context, topics []Topic) error {
	return c.RaiseLeaderEpochs(ctx, topics, 1)
}

// RaiseLeaderEpochs is BumpLeaderEpochs for a step of any size.
func (c *Controller) RaiseLeaderEpochs(ctx context.Context, topics []Topic, step int32) error {
	var ops []meta.Op
	var bumped []*Partition
	for i := range topics {
		t := &topics[i]
		for p := range t.Partitions {
			part := &t.Partitions[p]
			if part.Leader != c.conf.BrokerID {
				continue
			}
			if part.LeaderEpoch > math.MaxInt32-step {
				return fmt.Errorf("the leader epoch %d of %s-%d is too large to be raised by %d", part.LeaderEpoch, t.Name, p, step)
			}
			next := *part
			next.LeaderEpoch += step
			ops = append(ops, meta.SetOp(meta.PartitionStatePath(t.Name, int32(p)), c.encodeState(&next), part.Version))
			bumped = append(bumped, part)
		}
	}
	if len(ops) == 0 {
		return nil
	}
	if err := c.multi(ctx, ops...); err != nil {
		return fmt.Errorf("raising the leader epochs of %d partitions: %w", len(bumped), err)
	}
	for _, p := range bumped {
		p.LeaderEpoch += step
		p.Version, p.ControllerEpoch = p.Version+1, c.Epoch()
	}
	return nil
}

// multiKeepingELRs carries out the election that ends a controller epoch. If the eligible leader replicas were valid in
// that epoch, the same step makes them valid in the next, because the winner may stop before it writes anything else.
func (c *Controller) multiKeepingELRs(ctx context.Context, ended int32, ops ...meta.Op) error {
	if c.conf.Shared {
		data, version, err := c.tree.Get(ctx, meta.ELREpochPath)
		if err != nil && !errors.Is(err, meta.ErrNoNode) {
			return err
		}
		if epoch, err := meta.DecodeEpoch(data); err == nil && epoch == ended {
			ops = append(ops, meta.SetOp(meta.ELREpochPath, meta.EncodeEpoch(ended+1), version))
		}
	}
	return c.tree.Multi(ctx, ops...)
}

// producerIDBlock is how many producer ids are taken from the tree at a time.
const producerIDBlock = 1000

// producerIDAttempts is more than a cluster has brokers. After a restart they all need a block at once, and only one of
// them wins each attempt.
const producerIDAttempts = 1000

// AllocateProducerIDs returns the first of a block of 1000 producer ids, which no broker of the cluster was or will be given.
func (c *Controller) AllocateProducerIDs(ctx context.Context) (first, count int64, err error) {
	c.producerIDsMu.Lock()
	defer c.producerIDsMu.Unlock()
	for range producerIDAttempts {
		first, err = c.takeProducerIDs(ctx)
		if !errors.Is(err, meta.ErrBadVersion) { // another broker was quicker
			break
		}
	}
	return first, producerIDBlock, err
}

func (c *Controller) takeProducerIDs(ctx context.Context) (first int64, err error) {
	data, version, err := c.tree.Get(ctx, meta.ProducerIDBlockPath)
	if err != nil {
		return 0, err
	}
	if len(data) > 0 {
		last, err := meta.DecodeProducerIDBlock(data)
		if err != nil {
			return 0, at(meta.ProducerIDBlockPath, err)
		}
		if last.End > math.MaxInt64-producerIDBlock {
			return 0, fmt.Errorf("producer ids are used up: the last block ended at %d", last.End)
		}
		first = last.End + 1
	}
	block := meta.ProducerIDBlock{Broker: c.conf.BrokerID, Start: first, End: first + producerIDBlock - 1}
	if err := c.tree.Multi(ctx, meta.SetOp(meta.ProducerIDBlockPath, block.Encode(), version)); err != nil {
		return 0, fmt.Errorf("taking producer ids from %d on: %w", first, err)
	}
	return first, nil
}
