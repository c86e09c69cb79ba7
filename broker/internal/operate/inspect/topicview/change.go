package topicview

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/operate/inspect/configview"
	"gregor/internal/config"
	"gregor/internal/config/systemtopic"
	"gregor/internal/protocol/topickey"
)

// NewTopic describes a topic to create. A count that is nil is the broker's default.
type NewTopic struct {
	Name       string            `json:"name"`
	Partitions *int32            `json:"partitions,omitempty"`
	Replicas   *int16            `json:"replication_factor,omitempty"`
	Settings   map[string]string `json:"settings,omitempty"`
}

// Create creates a topic, or with dryRun only checks that it can. It returns t with the counts filled in, if the user
// may see them.
func Create(ctx context.Context, c relay.Caller, t NewTopic, dryRun bool) (NewTopic, error) {
	wanted := kmsg.NewCreateTopicsRequestTopic()
	wanted.Topic, wanted.NumPartitions, wanted.ReplicationFactor = t.Name, -1, -1
	if t.Partitions != nil {
		wanted.NumPartitions = *t.Partitions
	}
	if t.Replicas != nil {
		wanted.ReplicationFactor = *t.Replicas
	}
	for name, value := range t.Settings {
		wanted.Configs = append(wanted.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: name, Value: &value})
	}
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Topics, req.ValidateOnly = []kmsg.CreateTopicsRequestTopic{wanted}, dryRun
	resp, err := relay.SendToController[*kmsg.CreateTopicsResponse](ctx, c, req)
	if err != nil {
		return NewTopic{}, err
	}
	made := resp.Topics[0]
	if err := relay.ErrorOf(made.ErrorCode, made.ErrorMessage); err != nil {
		return NewTopic{}, err
	}
	if made.NumPartitions > 0 {
		t.Partitions, t.Replicas = &made.NumPartitions, &made.ReplicationFactor
	}
	return t, nil
}

// IsInternal reports whether the brokers keep their own state in a topic.
func IsInternal(name string) bool { return systemtopic.IsInternal(name) }

const deletionQuestion = relay.Question[string, struct{}]("topics.deletion")

// CheckDeletion returns the error with which the controller would refuse to delete a topic that the brokers need.
func CheckDeletion(ctx context.Context, c relay.Caller, name string) error {
	_, err := relay.Ask(ctx, c, c.Cluster().Self, deletionQuestion, name)
	return err
}

func (l *local) checkDeletion(_ context.Context, req api.Request, name string) (none struct{}, err error) {
	t, err := l.find(req, api.Describe, name)
	if err != nil {
		return none, err
	}
	others := func(yield func(*config.Topic) bool) {
		for _, other := range l.Catalog.Unsorted() {
			if !yield(other.Config()) {
				return
			}
		}
	}
	return none, systemtopic.Protected(l.Settings(), name).CheckDelete(l.Settings(), t.Config(), others)
}

// Delete deletes a topic with its records. Like `gregor topic delete`, it refuses internal topics.
func Delete(ctx context.Context, c relay.Caller, name string) error {
	if IsInternal(name) {
		return kafkaerr.New(kerr.InvalidRequest,
			"topic %s is internal: it holds the brokers' own state, such as offsets, and cannot be deleted", name)
	}
	req := kmsg.NewPtrDeleteTopicsRequest()
	req.Topics, req.TopicNames = []kmsg.DeleteTopicsRequestTopic{{Topic: &name}}, []string{name}
	resp, err := relay.SendToController[*kmsg.DeleteTopicsResponse](ctx, c, req)
	if err != nil {
		return err
	}
	result := resp.Topics[0]
	if result.ErrorCode == kerr.UnknownTopicOrPartition.Code {
		return unknownTopic(name)
	}
	return relay.ErrorOf(result.ErrorCode, result.ErrorMessage)
}

// AddPartitions grows a topic to a total number of partitions, or with dryRun only checks that it can.
func AddPartitions(ctx context.Context, c relay.Caller, topic string, total int32, dryRun bool) error {
	req := kmsg.NewPtrCreatePartitionsRequest()
	req.Topics, req.ValidateOnly = []kmsg.CreatePartitionsRequestTopic{{Topic: topic, Count: total}}, dryRun
	resp, err := relay.SendToController[*kmsg.CreatePartitionsResponse](ctx, c, req)
	if err != nil {
		return err
	}
	return relay.ErrorOf(resp.Topics[0].ErrorCode, resp.Topics[0].ErrorMessage)
}

// OpenPartition opens a partition for producers and consumers. Like ClosePartition, it reads a setting and writes it
// back, so of two concurrent calls for one topic only one may take effect.
func OpenPartition(ctx context.Context, c relay.Caller, topic string, n int32) error {
	return changeOpen(ctx, c, topic, n, config.PartitionSet.With, topickey.WriteEnabled, topickey.ReadEnabled)
}

// ClosePartition closes a partition for producers, and if consumers is set for them too.
func ClosePartition(ctx context.Context, c relay.Caller, topic string, n int32, consumers bool) error {
	if consumers {
		return changeOpen(ctx, c, topic, n, config.PartitionSet.Without, topickey.WriteEnabled, topickey.ReadEnabled)
	}
	return changeOpen(ctx, c, topic, n, config.PartitionSet.Without, topickey.WriteEnabled)
}

func changeOpen(
	ctx context.Context, c relay.Caller, topic string, n int32,
	change func(open, named config.PartitionSet) config.PartitionSet, keys ...string,
) error {
	if _, err := relay.Ask(ctx, c, c.Cluster().Self, partitionsQuestion, onePartition(topic, n)); err != nil {
		return err
	}
	named, err := config.ParsePartitionSet(fmt.Sprint(n))
	if err != nil {
		return err
	}
	settings, err := GetSettings(ctx, c, topic)
	if err != nil {
		return err
	}
	changes := make(map[string]*string)
	for _, key := range keys {
		open := config.AllPartitions()
		if stored := settings.Find(key).Value; stored != nil {
			if open, err = config.ParsePartitionSet(*stored); err != nil {
				return kafkaerr.New(kerr.InvalidConfig, "%s: %v; correct or reset that setting", key, err)
			}
		}
		changes[key] = nil
		if value := change(open, named).String(); value != config.AllPartitions().String() {
			changes[key] = &value
		}
	}
	return configview.Topic(topic).Change(ctx, c, changes, false)
}
