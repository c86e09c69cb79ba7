package controller

import (
	"context"
	"fmt"
	"slices"

	"gregor/internal/invariants"
	"gregor/internal/meta"
)

// PartitionChange is the next state and assignment of a partition.
type PartitionChange struct {
	Topic  *Topic // as it was loaded
	Number int32
	// Next is the partition afterwards. Its Version and ControllerEpoch are ignored.
	Next Partition
}

// ChangePartitions writes changes, of which each partition has at most one, and applies them to their topics. It fails
// with meta.ErrBadVersion if a node has changed since it was loaded.
//
// After an error, some of the changes may have been written. All states are written before any assignment, so a
// replica leaves the assignment only after it has left the ISR, and no assignment changes under an old leader epoch.
func (c *Controller) ChangePartitions(ctx context.Context, changes []PartitionChange) error {
	var ops []meta.Op
	reassigned := map[*Topic]*Topic{} // copies with the new assignments
	for i := range changes {
		t, n, next := changes[i].Topic, changes[i].Number, &changes[i].Next
		if invariants.Enabled {
			t.assertEpoch(int(n), next)
		}
		if next.LeaderEpoch >= 0 {
			ops = append(ops, meta.SetOp(meta.PartitionStatePath(t.Name, n), c.encodeState(next), t.Partitions[n].Version))
		}
		if sameAssignment(&t.Partitions[n], next) {
			continue
		}
		if reassigned[t] == nil {
			reassigned[t] = &Topic{ID: t.ID, Partitions: slices.Clone(t.Partitions)}
		}
		reassigned[t].Partitions[n] = *next
	}
	for t, next := range reassigned {
		ops = append(ops, meta.SetOp(meta.TopicPath(t.Name), encodeTopic(next), t.version))
	}
	if len(ops) == 0 {
		return nil
	}
	if err := c.multi(ctx, ops...); err != nil {
		return fmt.Errorf("changing %d partitions: %w", len(changes), err)
	}
	for _, change := range changes {
		p, next := &change.Topic.Partitions[change.Number], change.Next
		if next.LeaderEpoch >= 0 {
			next.Version, next.ControllerEpoch = p.Version+1, c.Epoch()
		}
		*p = next
	}
	for t := range reassigned {
		t.version++
	}
	return nil
}

func sameAssignment(a, b *Partition) bool {
	return slices.Equal(a.Replicas, b.Replicas) && slices.Equal(a.Adding, b.Adding) && slices.Equal(a.Removing, b.Removing)
}

// Commit carries out ops, unless another broker has become the controller.
func (c *Controller) Commit(ctx context.Context, ops ...meta.Op) error { return c.multi(ctx, ops...) }
