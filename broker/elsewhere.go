package broker

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/controller"
	"gregor/broker/internal/cluster"
	"gregor/broker/internal/groups"
	"gregor/broker/internal/kafkaerr"
	"gregor/broker/internal/replica"
	"gregor/broker/internal/transactions"
)

// makeTopic makes a topic here or elsewhere. That it is there already is no error.
func (b *Broker) makeTopic(ctx context.Context, t controller.NewTopic) error {
	if !b.control.Seated() {
		return b.askController(ctx, t)
	}
	res, err := b.createTopics(ctx, []controller.NewTopic{t}, false)
	if err == nil && kafkaerr.Of(res[0].Err) != kerr.TopicAlreadyExists {
		err = res[0].Err
	}
	return err
}

// autoCreateElsewhere has the controller make a topic that a client asked for by name. The client is told that there is none, as by Kafka: it asks
// again, and finds it when the controller has told of it.
func (b *Broker) autoCreateElsewhere(ctx context.Context, name string) error {
	t := controller.NewTopic{Name: name, Partitions: -1, Replication: -1}
	switch name {
	case replica.OffsetsTopic:
		t = groups.Topic(b.conf)
	case replica.TransactionsTopic:
		t = transactions.Topic(b.conf)
	}
	if err := b.askController(ctx, t); err != nil && b.topicAlarm.Allow() {
		b.logger.Warn("the controller did not make a topic", "topic", name, "error", err)
	}
	return kerr.UnknownTopicOrPartition
}

// askController has another broker, which is the controller, make a topic. That it is there already is no error.
func (b *Broker) askController(ctx context.Context, t controller.NewTopic) error {
	id := b.cluster.Snapshot().Controller
	if id < 0 || id == b.nodeID {
		return fmt.Errorf("no controller is known to make topic %s: %w", t.Name, kerr.CoordinatorNotAvailable)
	}
	if t.Replication > 1 {
		t.Replication = 1 // this broker may become a replica, and does not follow
	}
	ctx, cancel := context.WithTimeout(ctx, cluster.RequestTimeout)
	defer cancel()
	kresp, err := b.peers.Request(ctx, id, createTopicRequest(t))
	if err != nil {
		return fmt.Errorf("asking the controller to make topic %s: %w: %w", t.Name, err, kerr.CoordinatorNotAvailable)
	}
	resp, ok := kresp.(*kmsg.CreateTopicsResponse)
	if !ok || len(resp.Topics) != 1 {
		return fmt.Errorf("controller %d does not answer for topic %s: %w", id, t.Name, kerr.CoordinatorNotAvailable)
	}
	switch refused := kerr.TypedErrorForCode(resp.Topics[0].ErrorCode); refused {
	case nil, kerr.TopicAlreadyExists:
		return nil
	default:
		return fmt.Errorf("controller %d refuses to make topic %s (%s): %w", id, t.Name, refused.Message, kerr.CoordinatorNotAvailable)
	}
}

func createTopicRequest(t controller.NewTopic) *kmsg.CreateTopicsRequest {
	one := kmsg.NewCreateTopicsRequestTopic()
	one.Topic, one.NumPartitions, one.ReplicationFactor = t.Name, t.Partitions, t.Replication
	for key, value := range t.Config {
		c := kmsg.NewCreateTopicsRequestTopicConfig()
		c.Name, c.Value = key, value
		one.Configs = append(one.Configs, c)
	}
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Topics = []kmsg.CreateTopicsRequestTopic{one}
	req.TimeoutMillis = int32(cluster.RequestTimeout.Milliseconds())
	return req
}
