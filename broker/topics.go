package broker

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/controller"
	"gregor/broker/internal/kafkaerr"
	"gregor/broker/internal/replica"
	"gregor/broker/meta"
)

// autoCreate makes a topic that a client asked for by name, if that is allowed.
func (b *Broker) autoCreate(ctx context.Context, name string, allowed bool) error {
	if err := controller.CheckName(name); err != nil {
		return err
	}
	if !allowed || !b.conf.AutoCreateTopics {
		return kerr.UnknownTopicOrPartition
	}
	if !b.control.Seated() {
		return b.autoCreateElsewhere(ctx, name)
	}
	switch name {
	case replica.OffsetsTopic:
		return b.groups.EnsureTopic(ctx)
	case replica.TransactionsTopic:
		return b.txns.EnsureTopic(ctx)
	}
	res, err := b.createTopics(ctx, []controller.NewTopic{{Name: name, Partitions: -1, Replication: -1}}, false)
	if err != nil {
		return err
	}
	if kafkaerr.Of(res[0].Err) == kerr.TopicAlreadyExists {
		return nil // someone else was quicker
	}
	if kafkaerr.Of(res[0].Err) == kerr.InvalidReplicationFactor && len(b.settings().CordonedLogDirs) > 0 {
		return kerr.UnknownTopicOrPartition // as in Kafka, so that producers retry
	}
	return res[0].Err
}

// createTopics makes topics: in the tree, as directories, and in the catalog. Results are in the order of the request.
func (b *Broker) createTopics(ctx context.Context, topics []controller.NewTopic, validateOnly bool) ([]controller.CreateResult, error) {
	b.admin.Lock()
	defer b.admin.Unlock()
	if err := b.checkSeat(); err != nil {
		return nil, err
	}
	if err := b.finishDeletions(ctx); err != nil {
		return nil, err
	}
	res, err := b.control.CreateTopics(ctx, topics, validateOnly)
	if err != nil || validateOnly {
		return res, err
	}
	var made []controller.Topic
	for i := range res {
		if res[i].Err == nil {
			made = append(made, res[i].Topic)
		}
	}
	if err := b.replicas.Create(made); err != nil {
		err = errors.Join(err, b.uncreate(ctx, made))
		if b.topicAlarm.Allow() {
			b.logger.Error("topics could not be made", "topics", len(made), "error", err)
		}
		return nil, err
	}
	b.steward.made(made)
	return res, nil
}

// uncreate takes topics out of the tree again whose directories could not be made.
func (b *Broker) uncreate(ctx context.Context, topics []controller.Topic) error {
	names := make([]string, len(topics))
	for i := range topics {
		names[i] = topics[i].Name
	}
	if err := b.control.DeleteTopics(ctx, names); err != nil {
		return err
	}
	return b.control.CompleteDelete(ctx, names...)
}

// createPartitions makes a topic larger. Once the tree has the partitions they stay: when their directories cannot be made, the next request for the
// topic or the next start makes them.
func (b *Broker) createPartitions(ctx context.Context, name string, count int32, assignment [][]int32, validateOnly bool) error {
	b.admin.Lock()
	defer b.admin.Unlock()
	t := b.catalog.ByName(name)
	if t == nil {
		return kafkaerr.New(kerr.UnknownTopicOrPartition, "") // clients have a text of their own
	}
	if err := b.replicas.FinishGrow(t); err != nil {
		return err
	}
	grown, err := b.control.CreatePartitions(ctx, name, count, assignment, validateOnly)
	if err != nil || validateOnly {
		return err
	}
	if err := b.replicas.Grow(t, &grown); err != nil {
		return err
	}
	b.steward.made([]controller.Topic{grown})
	return nil
}

// alterTopic changes a topic's own keys. Change is given the stored ones and returns the new set; it is called again
// if another broker changes them meanwhile.
func (b *Broker) alterTopic(ctx context.Context, name string, validateOnly bool, change func(map[string]string) (map[string]string, error)) error {
	b.admin.Lock()
	defer b.admin.Unlock()
	t := b.catalog.ByName(name)
	if t == nil {
		return fmt.Errorf("topic %q does not exist: %w", name, kerr.UnknownTopicOrPartition)
	}
	path := meta.TopicConfigPath(name)
	return b.control.UpdateConfig(ctx, path, func(stored map[string]string, store controller.StoreConfig) error {
		own, err := change(stored)
		if err != nil {
			return err
		}
		_, err = b.settings().Topic(own)
		if err != nil {
			return fmt.Errorf("%w: %w", err, kerr.InvalidConfig)
		}
		if validateOnly {
			return nil
		}
		if err := store(own); err != nil {
			return err
		}
		return b.replicas.Configure(t, own)
	})
}
