package lostend

import (
	"context"

	"gregor/broker/internal/core/controller"
	"gregor/internal/meta"
)

// readState returns the stored state of a waiter's partition, without the assignment.
func (k *Keeper) readState(ctx context.Context, w *waiter) (state controller.Partition, err error) {
	data, version, err := k.config.Tree.Get(ctx, meta.PartitionStatePath(w.Topic.Name, w.Index))
	if err != nil {
		return state, err
	}
	stored, err := meta.DecodePartitionState(data)
	if err != nil {
		return state, err
	}
	state.SetState(stored, version)
	return state, nil
}

// reportRecovered stores that an uncleanly elected leader has continued its log (KIP-704). Kafka's controller keeps no
// epoch of the election, so until then each restart of the leader passes for another one. The write comes before the
// leadership, so that no clean stop can fall between the two.
func (k *Keeper) reportRecovered(ctx context.Context, w *waiter) error {
	state, err := k.readState(ctx, w)
	if err != nil {
		return err
	}
	// The log has not passed the offsets that a later election has lost.
	if !state.Recovering || state.Leader != k.config.Replicas.NodeID() || state.UncleanEpoch > w.Epoch {
		return nil
	}
	state.Recovering = false
	changed := meta.EncodeISRChange([]meta.TopicPartition{{Topic: w.Topic.Name, Partition: w.Index}})
	return k.config.Tree.Multi(ctx,
		meta.SetOp(meta.PartitionStatePath(w.Topic.Name, w.Index), state.State().Encode(), state.Version),
		meta.SequentialOp(meta.ISRChangePrefix, changed))
}
