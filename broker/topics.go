package broker

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/config"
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
		return b.groups.ensure(ctx)
	case replica.TransactionsTopic:
		return b.txns.ensure(ctx)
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
	if err := b.addTopics(made); err != nil {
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
	if err := b.openGrown(t); err != nil {
		return err
	}
	grown, err := b.control.CreatePartitions(ctx, name, count, assignment, validateOnly)
	if err != nil || validateOnly {
		return err
	}
	t.Grown = &grown
	if err := b.openGrown(t); err != nil {
		return err
	}
	b.steward.made([]controller.Topic{grown})
	return nil
}

// openGrown opens the partitions that the tree has and the catalog does not, if there are any. Needs admin.
func (b *Broker) openGrown(t *replica.Topic) error {
	if t.Grown == nil {
		return nil
	}
	old := t.Partitions()
	added := []replicas{{topic: t, tree: t.Grown, first: len(old)}}
	if err := b.openReplicas(added); err != nil {
		return err
	}
	all := append(old[:len(old):len(old)], added[0].parts...)
	t.PartitionList.Store(&all)
	t.Grown = nil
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
		effective, err := b.settings().Topic(own)
		if err != nil {
			return fmt.Errorf("%w: %w", err, kerr.InvalidConfig)
		}
		if validateOnly {
			return nil
		}
		if err := store(own); err != nil {
			return err
		}
		t.Configure(own, effective)
		b.configChanged()
		b.retentionChanged()
		return nil
	})
}

// addTopics opens the partitions of topics that the tree has and puts them into the catalog.
func (b *Broker) addTopics(topics []controller.Topic) error {
	all := make([]replicas, len(topics))
	for i := range topics {
		t, err := b.newTopic(&topics[i])
		if err != nil {
			return err
		}
		all[i] = replicas{topic: t, tree: &topics[i]}
	}
	if err := b.openReplicas(all); err != nil {
		return err
	}
	for i := range all {
		all[i].topic.PartitionList.Store(&all[i].parts)
		b.catalog.Add(all[i].topic)
		b.groups.topicAdded(all[i].topic)
		b.txns.topicAdded(all[i].topic)
	}
	b.configChanged()
	return nil
}

// newTopic makes the catalog's entry for a topic, without partitions yet.
func (b *Broker) newTopic(c *controller.Topic) (*replica.Topic, error) {
	effective, err := b.topicConfig(c.Config)
	if err != nil {
		return nil, fmt.Errorf("configuration of topic %s: %w", c.Name, err)
	}
	if err := b.settings().ValidateTopic(c.Config); err != nil {
		b.logInvalidConfig(c.Name, err)
	}
	t := &replica.Topic{Name: c.Name, ID: c.ID, Internal: controller.IsInternal(c.Name), OverrideMap: c.Config}
	t.ConfigPointer.Store(&effective)
	t.PartitionList.Store(&[]*replica.Partition{})
	return t, nil
}

// topicConfig returns the configuration in force for a topic with the given stored keys, which may be invalid.
func (b *Broker) topicConfig(own map[string]string) (config.Topic, error) {
	if effective, err := b.settings().Topic(own); err == nil {
		return effective, nil
	}
	return b.settings().Topic(b.standIn(own))
}

// standIn returns the valid keys of an invalid configuration, with a policy that deletes and compacts nothing: what
// should go is not known until the configuration is corrected. The result must never be stored.
func (b *Broker) standIn(own map[string]string) map[string]string {
	const policy = "cleanup.policy"
	kept := map[string]string{policy: ""}
	for _, key := range slices.Sorted(maps.Keys(own)) {
		if key == policy {
			continue
		}
		kept[key] = own[key]
		if b.settings().ValidateTopic(kept) != nil {
			delete(kept, key)
		}
	}
	return kept
}

func (b *Broker) logInvalidConfig(name string, problem error) {
	b.logger.Error("configuration of a topic is not valid; until it is corrected nothing of the topic is deleted or compacted", "topic", name, "error", problem)
}
