package queueview

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/operate/inspect/topicview"
	"gregor/internal/protocol"
)

// Detail is a queue with the retention of its topics. A retention is nil if the user may not see it.
type Detail struct {
	protocol.Queue
	Retention           *topicview.Retention `json:"retention,omitempty"`
	DeadLetterRetention *topicview.Retention `json:"dead_letter_retention,omitempty"`
	Silent              []relay.Unreachable  `json:"silent_brokers"`
}

// Describe returns a queue whose topic and group the user may describe.
func Describe(ctx context.Context, c relay.Caller, topic, group string) (d Detail, err error) {
	user := c.Request()
	if err := cmp.Or(user.Check(api.Describe, api.Topic(topic)), user.Check(api.Describe, api.Group(group))); err != nil {
		return d, err
	}
	all, err := relay.Ask(ctx, c, c.Cluster().Self, protocol.ListQueues, struct{}{})
	if err != nil {
		return d, err
	}
	i := slices.IndexFunc(all.Items, func(q protocol.Queue) bool { return q.Topic == topic && q.Group == group })
	switch {
	case i < 0 && len(all.Silent) > 0: // that broker may coordinate the group
		return d, all.Silent[0]
	case i < 0:
		return d, kafkaerr.New(kerr.ResourceNotFound, "there is no queue with topic %.255q and group %.255q", topic, group)
	}
	d.Queue, d.Silent = all.Items[i], all.Silent
	if d.Retention, err = topicview.GetRetention(ctx, c, topic); err != nil || d.DeadLetterTopic == "" {
		return d, err
	}
	d.DeadLetterRetention, err = topicview.GetRetention(ctx, c, d.DeadLetterTopic)
	if errors.Is(err, kerr.UnknownTopicOrPartition) { // a group may name a topic that does not exist
		return d, nil
	}
	return d, err
}
