package harness

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/compat/internal/poll"
)

// Client returns a franz-go client that closes with the test. It retries for at most a minute.
func (b *Broker) Client(tb testing.TB, opts ...kgo.Opt) *kgo.Client {
	tb.Helper()
	base := []kgo.Opt{
		kgo.SeedBrokers(b.Addr()), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.MetadataMinAge(20 * time.Millisecond), kgo.RetryTimeout(time.Minute),
	}
	cl, err := kgo.NewClient(append(base, opts...)...)
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(cl.Close)
	return cl
}

// Topic returns a topic name that no other test or run uses, so that one long-lived broker serves many runs.
func Topic(prefix string) string { return fmt.Sprintf("%s-%08x", prefix, rand.Uint32()) }

// Create makes topics with that many partitions and those key=value configs. Time retention is off unless config says
// otherwise, since tests write records with old timestamps.
func (b *Broker) Create(tb testing.TB, partitions int, config []string, topics ...string) {
	tb.Helper()
	off := "-1"
	configs := map[string]*string{"retention.ms": &off}
	for _, kv := range config {
		key, value, ok := strings.Cut(kv, "=")
		if !ok {
			tb.Fatalf("topic config %q is not key=value", kv)
		}
		configs[key] = &value
	}
	client := b.Client(tb)
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	req := kmsg.NewPtrCreateTopicsRequest()
	for _, topic := range topics {
		req.Topics = append(req.Topics, b.newTopic(topic, int32(partitions), configs))
	}
	resp, err := req.RequestWith(ctx, client)
	if err != nil {
		tb.Fatalf("create topics: %v", err)
	}
	for _, t := range resp.Topics {
		if err := kerr.ErrorForCode(t.ErrorCode); err != nil {
			message := cmp.Or(t.ErrorMessage, new(string))
			tb.Fatalf("create topic %s with %d partitions and %v: %v %s", t.Topic, partitions, config, err, *message)
		}
	}
	settle(tb, kadm.NewClient(client), partitions, topics)
	if b.External() && !b.scratch {
		tb.Cleanup(func() {
			ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
			defer cancel()
			if _, err := kadm.NewClient(b.Client(tb)).DeleteTopics(ctx, topics...); err != nil {
				tb.Logf("delete topics: %v", err)
			}
		})
	}
}

// newTopic lets b lead all partitions, because the simple consumers of Kafka 0.8 do not look for another leader.
func (b *Broker) newTopic(name string, partitions int32, configs map[string]*string) kmsg.CreateTopicsRequestTopic {
	t := kmsg.CreateTopicsRequestTopic{Topic: name, NumPartitions: partitions, ReplicationFactor: 1}
	for key, value := range configs {
		t.Configs = append(t.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: key, Value: value})
	}
	replicas := b.replicas
	if replicas == nil {
		return t
	}
	if configs["message.format.version"] != nil { // the old formats are not replicated
		replicas = replicas[:1]
	}
	t.NumPartitions, t.ReplicationFactor = -1, -1
	for n := range partitions {
		on := kmsg.CreateTopicsRequestTopicReplicaAssignment{Partition: n, Replicas: replicas}
		t.ReplicaAssignment = append(t.ReplicaAssignment, on)
	}
	return t
}

// settle waits until every partition has a leader that answers: Apache Kafka answers CreateTopics before that.
func settle(tb testing.TB, adm *kadm.Client, partitions int, topics []string) {
	tb.Helper()
	poll.For(tb, fmt.Sprint("the new topics ", topics), func(ctx context.Context) error {
		ends, err := adm.ListEndOffsets(ctx, topics...)
		if err == nil {
			err = ends.Error()
		}
		ready := 0
		ends.Each(func(kadm.ListedOffset) { ready++ })
		if err == nil && ready != partitions*len(topics) {
			return fmt.Errorf("%d of %d partitions are ready", ready, partitions*len(topics))
		}
		return err
	})
}
