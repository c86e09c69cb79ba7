package controller

import (
	"context"
	"fmt"

	"gregor/broker/meta"
)

// InSync is a partition with its next in-sync replicas.
type InSync struct {
	Topic     *Topic // as it was loaded
	Partition int32
	Replicas  []int32
}

// ChangeInSync gives partitions other in-sync replicas, changes their topics accordingly and returns what changed; leaders and their epochs stay. After an error
// some may have been written; the same again does no harm.
func (c *Controller) ChangeInSync(ctx context.Context, changes []InSync) ([]Change, error) {
	if len(changes) == 0 {
		return nil, nil
	}
	ops := make([]meta.Op, len(changes))
	for i, in := range changes {
		next := in.Topic.Partitions[in.Partition]
		next.ISR = in.Replicas
		ops[i] = meta.SetOp(meta.PartitionStatePath(in.Topic.Name, in.Partition), c.encodeState(&next), next.Version)
	}
	if err := c.multi(ctx, ops...); err != nil {
		return nil, fmt.Errorf("changing the in-sync replicas of %d partitions: %w", len(changes), err)
	}
	var changed []Change
	for _, in := range changes {
		p := &in.Topic.Partitions[in.Partition]
		p.ISR, p.Version, p.ControllerEpoch = in.Replicas, p.Version+1, c.Epoch()
		if n := len(changed); n == 0 || changed[n-1].Topic != in.Topic {
			changed = append(changed, Change{Topic: in.Topic})
		}
		last := &changed[len(changed)-1]
		last.Partitions = append(last.Partitions, in.Partition)
	}
	return changed, nil
}
