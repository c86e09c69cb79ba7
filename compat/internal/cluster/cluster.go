// Package cluster runs several gregor processes as one cluster.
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
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/compat/harness"
	"gregor/compat/internal/poll"
)

// hangLimit catches a step that never ends. It measures nothing.
const hangLimit = 3 * time.Minute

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
		configs[i].Flags = append(configs[i].Flags, "--cluster", strings.Join(addrs, ","))
	}
}

// Cluster is the nodes, in the order of their configurations.
type Cluster []*harness.Broker

// Start starts the nodes together, because none is ready without the others, and waits until they serve clients. The
// end of the test kills them, since a clean stop of the last nodes would wait for a majority.
func Start(tb testing.TB, configs []harness.Config) Cluster {
	tb.Helper()
	c := StartWithCleanStop(tb, configs)
	tb.Cleanup(func() { c.Kill(tb) })
	return c
}

// StartWithCleanStop is Start for a test that requires each node to exit with 0 after SIGTERM at its end.
func StartWithCleanStop(tb testing.TB, configs []harness.Config) (c Cluster) {
	tb.Helper()
	for _, config := range configs {
		c = append(c, harness.Launch(tb, config))
	}
	for _, node := range c {
		node.AwaitReady(tb)
	}
	return c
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
	base := []kgo.Opt{kgo.SeedBrokers(c.Addrs()...), kgo.UnknownTopicRetries(-1), kgo.RecordDeliveryTimeout(hangLimit)}
	return c[0].Client(tb, append(base, opts...)...)
}

// Admin returns a client for administrative requests.
func (c Cluster) Admin(tb testing.TB) *kadm.Client { return kadm.NewClient(c.Client(tb)) }

// CreateTopic creates a topic with a replica on every node, and waits until every node knows it.
func (c Cluster) CreateTopic(tb testing.TB, topic string, partitions int32, settings map[string]*string) {
	tb.Helper()
	client := c.Client(tb)
	poll.Until(tb, hangLimit, func() error { // it fails until all nodes have registered
		_, err := kadm.NewClient(client).CreateTopic(tb.Context(), partitions, int16(len(c)), settings, topic)
		return err
	})
	request := kmsg.NewPtrMetadataRequest()
	request.Topics = []kmsg.MetadataRequestTopic{{Topic: &topic}}
	request.AllowAutoTopicCreation = false
	for _, node := range client.SeedBrokers() {
		poll.Until(tb, hangLimit, func() error {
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
