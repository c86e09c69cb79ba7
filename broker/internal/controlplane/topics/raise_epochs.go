package topics

import (
	"cmp"
	"context"

	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/replication/replica"
	"gregor/log/logdir"
)

// RaiseEpochs gives all partitions of a topic at least the given leader epoch. Only the controller can.
func (a *Admin) RaiseEpochs(ctx context.Context, t *replica.Topic, epoch int32) error {
	if err := a.control.RequireActive(); err != nil {
		return err
	}
	if a.assigner == nil {
		return a.raiseEpochsAlone(ctx, t, epoch)
	}
	var partitions []logdir.TopicPartition
	for _, p := range t.Partitions() {
		partitions = append(partitions, p.ID())
	}
	errs, err := a.assigner.RaiseEpochs(ctx, epoch, partitions)
	if err := cmp.Or(err, cmp.Or(errs...)); err != nil {
		return err
	}
	a.AwaitBrokers(ctx)
	return nil
}

func (a *Admin) raiseEpochsAlone(ctx context.Context, t *replica.Topic, epoch int32) error {
	defer a.replicas.Locks().Lock(t.Name)()
	stored, err := a.control.LoadTopics(ctx, t.Name)
	if err != nil {
		return err
	}
	if len(stored) != 1 || a.catalog.ByName(t.Name) != t {
		return kafkaerr.UnknownTopic()
	}
	var changes []controller.PartitionChange
	for n, next := range stored[0].Partitions {
		next.LeaderEpoch = max(next.LeaderEpoch, epoch)
		changes = append(changes, controller.PartitionChange{Topic: &stored[0], Number: int32(n), Next: next})
	}
	if err := a.control.ChangePartitions(ctx, changes); err != nil {
		return err
	}
	failed, err := a.replicas.Apply(ctx, []replica.Update{replica.UpdateOf(&stored[0])})
	for _, failure := range failed {
		err = cmp.Or(err, failure)
	}
	return err
}
