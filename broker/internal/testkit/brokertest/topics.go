package brokertest

import (
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/testkit/kafkatest"
)

// Replicas returns the broker's replica manager.
func (b *Broker) Replicas() *replica.Manager { return Part[*replica.Manager](b) }

// SetLeader changes the leader of a partition, as a controller would.
func (b *Broker) SetLeader(topic string, partition, leader, epoch int32) {
	defer b.Replicas().Locks().Lock(topic)()
	p := b.Topic(topic).Partition(partition)
	l := *p.Leadership()
	l.Leader, l.Epoch, l.IsLeader = leader, epoch, leader == b.NodeID()
	b.Replicas().SetLeadership(p, &l)
}

// Apply adds or changes a topic in the catalog, as a controller would. The metadata does not change.
func (b *Broker) Apply(u replica.Update) {
	b.T.Helper()
	defer b.Replicas().Locks().Lock(u.Name)()
	if failed, err := b.Replicas().Apply(b.T.Context(), []replica.Update{u}); err != nil || len(failed) > 0 {
		b.T.Fatalf("updating topic %s: %v, %v", u.Name, failed, err)
	}
}

// SetTopicConfig sets overrides of a topic, given as alternating keys and values. The metadata does not change.
func (b *Broker) SetTopicConfig(topic string, keysAndValues ...string) {
	b.T.Helper()
	defer b.Replicas().Locks().Lock(topic)()
	overrides := map[string]string{}
	maps.Copy(overrides, b.Topic(topic).Overrides())
	for pair := range slices.Chunk(keysAndValues, 2) {
		overrides[pair[0]] = pair[1]
	}
	if err := b.Replicas().Configure(b.Topic(topic), overrides); err != nil {
		b.T.Fatal(err)
	}
}

// DeleteTopic deletes a topic or fails the test.
func (b *Broker) DeleteTopic(name string) {
	b.T.Helper()
	resp := kafkatest.Do[*kmsg.DeleteTopicsResponse](b.Dial(), 6, kafkatest.DeleteTopicsRequest(name))
	if err := kerr.ErrorForCode(resp.Topics[0].ErrorCode); err != nil {
		b.T.Fatalf("deleting topic %s: %v", name, err)
	}
}
