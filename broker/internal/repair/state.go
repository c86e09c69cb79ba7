package repair

import (
	"context"
	"errors"

	"gregor/broker/controller"
	"gregor/broker/internal/replica"
	"gregor/broker/meta"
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
	return controller.Partition{
		Leader: s.Leader, LeaderEpoch: s.LeaderEpoch, ISR: s.ISR, Version: version, ControllerEpoch: s.ControllerEpoch,
		Recovering: s.LeaderRecoveryState != 0,
	}, err
}

// encodeState keeps the controller epoch that was read, as a leader's own writes do in Kafka.
func encodeState(p *controller.Partition) []byte {
	s := meta.PartitionState{ControllerEpoch: p.ControllerEpoch, Leader: p.Leader, LeaderEpoch: p.LeaderEpoch, ISR: p.ISR}
	if p.Recovering {
		s.LeaderRecoveryState = 1
	}
	return s.Encode()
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
