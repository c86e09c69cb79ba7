package repair

import (
	"context"
	"errors"

	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/meta"
	"gregor/log/logdir"
)

func statePath(id logdir.TopicPartition) string {
	return meta.PartitionStatePath(id.Topic, id.Partition)
}

// readState reads the leader and the ISR of a partition. One without a stored state has neither.
func (r *Repairer) readState(ctx context.Context, id logdir.TopicPartition) (controller.Partition, error) {
	none := controller.Partition{Leader: replica.NoLeader, LeaderEpoch: replica.NoEpoch}
	data, version, err := r.config.Tree.Get(ctx, statePath(id))
	if errors.Is(err, meta.ErrNoNode) {
		return none, nil
	}
	if err != nil {
		return none, err
	}
	s, err := meta.DecodePartitionState(data)
	var p controller.Partition
	p.SetState(s, version)
	return p, err
}

// storeAndNotify replaces a state of the given version while the broker is registered. The notification makes the
// controller announce it.
func (r *Repairer) storeAndNotify(ctx context.Context, id logdir.TopicPartition, version int32, next controller.Partition) error {
	changed := meta.EncodeISRChange([]meta.TopicPartition{{Topic: id.Topic, Partition: id.Partition}})
	return r.config.Tree.Multi(ctx, meta.SetOp(statePath(id), next.State().Encode(), version),
		meta.SequentialOp(meta.ISRChangePrefix, changed))
}

// isDeleted reports whether a topic is marked for deletion, is gone, or has been created again with another id.
func (r *Repairer) isDeleted(ctx context.Context, name string, id [16]byte) (bool, error) {
	if _, _, err := r.config.Tree.Get(ctx, meta.DeleteTopicPath(name)); !errors.Is(err, meta.ErrNoNode) {
		return err == nil, err
	}
	data, _, err := r.config.Tree.Get(ctx, meta.TopicPath(name))
	if errors.Is(err, meta.ErrNoNode) {
		return true, nil
	}
	if err != nil {
		return false, err
	}
	node, err := meta.DecodeTopic(data)
	return err == nil && !replica.SameID(node.ID, id), err
}
