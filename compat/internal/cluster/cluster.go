// Package cluster runs several gregor processes as one cluster. Its nodes have long timeouts, so that a busy machine
// causes no failover, unless the test asks for RealTimeouts.
//
//	configs := cluster.Configs(t, 3, "min.insync.replicas=2")
//	configs[0].Flags = append(configs[0].Flags, "--http", console)
//	c := cluster.Start(t, configs)
package cluster

import (
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/compat/harness"
	"gregor/compat/internal/cluster/nodeset"
	"gregor/compat/internal/poll"
)

// Configs returns the configurations of nodes on the built-in quorum, in the order of their addresses. Settings have
// the form key=value.
func Configs(tb testing.TB, nodes int, settings ...string) []harness.Config {
	tb.Helper()
	configs := make([]harness.Config, nodes)
	for i := range configs {
		configs[i] = harness.Config{Listen: harness.FreeAddr(tb), Set: slices.Clone(settings)}
	}
	slices.SortFunc(configs, func(a, b harness.Config) int { return strings.Compare(a.Listen, b.Listen) })
	Join(configs)
	return configs
}

// Join gives each node the addresses of all. A single node stays a broker without a quorum.
func Join(configs []harness.Config) {
	if len(configs) == 1 {
		return
	}
	var addrs []string
	for _, config := range configs {
		addrs = append(addrs, config.Listen)
	}
	for i := range configs {
		configs[i].Flags = append(configs[i].Flags, nodeset.Flags(addrs)...)
	}
}

// Cluster is the nodes, in the order of their configurations.
type Cluster []*harness.Broker

// Option changes how nodes run.
type Option int

const (
	// RealTimeouts keeps gregor's own timeouts, for a test of how failures are detected.
	RealTimeouts Option = iota
	// CleanStop requires each node to exit with 0 after SIGTERM at the end of the test. Otherwise it is killed.
	CleanStop
)

// Start starts the nodes together, because none is ready without the others, and waits until they serve clients.
func Start(tb testing.TB, configs []harness.Config, options ...Option) (c Cluster) {
	tb.Helper()
	for _, config := range configs {
		c = append(c, Launch(tb, config, options...))
	}
	for _, node := range c {
		node.AwaitReady(tb)
	}
	return c
}

// Launch starts one node and does not wait for it. It is for a test that chooses the order, or expects a refusal.
func Launch(tb testing.TB, config harness.Config, options ...Option) *harness.Broker {
	tb.Helper()
	if !slices.Contains(options, RealTimeouts) {
		config.Set = nodeset.WithLongTimeouts(config.Set)
	}
	node := harness.Launch(tb, config)
	if !slices.Contains(options, CleanStop) {
		nodeset.KillAtEnd(tb, Cluster{node})
	}
	return node
}

// AwaitFormed waits until every node lists all nodes and a controller.
func (c Cluster) AwaitFormed(tb testing.TB) {
	tb.Helper()
	nodeset.AwaitFormed(tb, c)
}

// Kill ends all nodes with SIGKILL.
func (c Cluster) Kill(tb testing.TB) {
	for _, node := range c {
		node.Kill(tb)
	}
}

// Addrs returns the address of each node.
func (c Cluster) Addrs() (addrs []string) {
	for _, node := range c {
		addrs = append(addrs, node.Addr())
	}
	return addrs
}

// Bootstrap returns a value for bootstrap.servers.
func (c Cluster) Bootstrap() string { return strings.Join(c.Addrs(), ",") }

// Client returns a client that knows all nodes, and waits for topics that a node does not know yet.
func (c Cluster) Client(tb testing.TB, opts ...kgo.Opt) *kgo.Client {
	tb.Helper()
	base := []kgo.Opt{kgo.SeedBrokers(c.Addrs()...), kgo.UnknownTopicRetries(-1), kgo.RecordDeliveryTimeout(poll.Limit)}
	return c[0].Client(tb, append(base, opts...)...)
}

// Admin returns a client for administrative requests.
func (c Cluster) Admin(tb testing.TB) *kadm.Client { return kadm.NewClient(c.Client(tb)) }

// CreateTopic creates a topic with a replica on every node, and waits until every node knows it.
func (c Cluster) CreateTopic(tb testing.TB, topic string, partitions int32, settings map[string]*string) {
	tb.Helper()
	client := c.Client(tb)
	poll.Until(tb, poll.Limit, func() error { // it fails until all nodes have registered
		_, err := kadm.NewClient(client).CreateTopic(tb.Context(), partitions, int16(len(c)), settings, topic)
		return err
	})
	request := kmsg.NewPtrMetadataRequest()
	request.Topics = []kmsg.MetadataRequestTopic{{Topic: &topic}}
	request.AllowAutoTopicCreation = false
	for _, node := range client.SeedBrokers() {
		poll.Until(tb, poll.Limit, func() error {
			response, err := request.RequestWith(tb.Context(), node)
			if err != nil {
				return err
			}
			return kerr.ErrorForCode(response.Topics[0].ErrorCode)
		})
	}
}

// Node returns the node with an address, or nil.
func (c Cluster) Node(host string, port int32) *harness.Broker {
	if i := slices.Index(c.Addrs(), net.JoinHostPort(host, fmt.Sprint(port))); i >= 0 {
		return c[i]
	}
	return nil
}

// Leader returns the node that leads the first partition of a topic.
func (c Cluster) Leader(tb testing.TB, topic string) *harness.Broker {
	tb.Helper()
	metadata, err := c.Admin(tb).Metadata(tb.Context(), topic)
	for _, b := range metadata.Brokers {
		if b.NodeID == metadata.Topics[topic].Partitions[0].Leader {
			return c.Node(b.Host, b.Port)
		}
	}
	tb.Fatalf("%s has no leader: %+v, %v", topic, metadata, err)
	return nil
}
