package ecosystem

import (
	"context"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/compat/harness"
)

// cluster is three nodes on the built-in quorum.
type cluster struct {
	addrs []string
	nodes map[string]*harness.Broker // by address
}

// startCluster changes only settings that save time or tolerate a slow machine. No program needs them.
func startCluster(t *testing.T) *cluster {
	t.Helper()
	c := &cluster{
		addrs: []string{harness.FreeAddr(t), harness.FreeAddr(t), harness.FreeAddr(t)},
		nodes: map[string]*harness.Broker{},
	}
	for _, addr := range c.addrs {
		c.nodes[addr] = harness.Launch(t, harness.Config{
			Listen: addr,
			Flags:  []string{"--cluster", c.bootstrap()},
			Set: append(quickStreamsGroups(), "offsets.topic.num.partitions=3", "transaction.state.log.num.partitions=3",
				"group.initial.rebalance.delay.ms=0", "gregor.cluster.session.timeout.ms=10000"),
		})
	}
	for _, node := range c.nodes {
		node.AwaitReady(t)
		t.Cleanup(func() { node.Kill(t) }) // a clean stop of the last nodes would wait for a majority
	}
	return c
}

func (c *cluster) bootstrap() string { return strings.Join(c.addrs, ",") }

func (c *cluster) client(t *testing.T, opts ...kgo.Opt) *kgo.Client {
	t.Helper()
	base := []kgo.Opt{kgo.SeedBrokers(c.addrs...), kgo.UnknownTopicRetries(-1), kgo.RecordDeliveryTimeout(patience)}
	return c.nodes[c.addrs[0]].Client(t, append(base, opts...)...)
}

func (c *cluster) admin(t *testing.T) *kadm.Client { return kadm.NewClient(c.client(t)) }

// create creates a topic with three replicas, and waits until every node knows it.
func (c *cluster) create(t *testing.T, topic string, partitions int32, settings map[string]*string) {
	t.Helper()
	_, err := c.admin(t).CreateTopic(t.Context(), partitions, 3, settings, topic)
	must(t, err)
	client := c.client(t)
	request := kmsg.NewPtrMetadataRequest()
	request.Topics = []kmsg.MetadataRequestTopic{{Topic: &topic}}
	request.AllowAutoTopicCreation = false
	for _, node := range client.SeedBrokers() {
		eventually(t, func() error {
			response, err := request.RequestWith(t.Context(), node)
			if err != nil {
				return err
			}
			return kerr.ErrorForCode(response.Topics[0].ErrorCode)
		})
	}
}

func (c *cluster) node(host string, port int32) *harness.Broker {
	return c.nodes[net.JoinHostPort(host, fmt.Sprint(port))]
}

// leader returns the node that leads the first partition of a topic.
func (c *cluster) leader(t *testing.T, topic string) *harness.Broker {
	t.Helper()
	metadata, err := c.admin(t).Metadata(t.Context(), topic)
	must(t, err)
	for _, b := range metadata.Brokers {
		if b.NodeID == metadata.Topics[topic].Partitions[0].Leader {
			return c.node(b.Host, b.Port)
		}
	}
	t.Fatalf("%s has no leader: %+v", topic, metadata)
	return nil
}

// reader collects the committed records of one topic.
type reader struct {
	topic   string
	client  *kgo.Client
	records []*kgo.Record
}

func (c *cluster) reader(t *testing.T, topic string, opts ...kgo.Opt) *reader {
	t.Helper()
	opts = append(opts, kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.MetadataMinAge(250*time.Millisecond))
	return &reader{topic: topic, client: c.client(t, opts...)}
}

// await waits until at least n records have been read since the start, and returns all of them.
func (r *reader) await(t *testing.T, n int) []*kgo.Record {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	for len(r.records) < n {
		fetches := r.client.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			t.Fatalf("%s: read %d of %d records: %v", r.topic, len(r.records), n, err)
		}
		r.records = append(r.records, fetches.Records()...)
	}
	return r.records
}
