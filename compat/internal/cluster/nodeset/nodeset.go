// Package nodeset is the part of package cluster that harness needs too. Harness cannot import cluster, which is built
// on it. Tests use cluster.
package nodeset

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/compat/internal/poll"
)

// Node is a harness.Broker.
type Node interface {
	Kill(testing.TB)
	Client(testing.TB, ...kgo.Opt) *kgo.Client
}

// Flags returns the flags that make the nodes at addrs one cluster on the built-in quorum.
func Flags(addrs []string) []string { return []string{"--cluster", strings.Join(addrs, ",")} }

// WithLongTimeouts returns settings with which a node that a busy machine has paused does not count as failed. A node
// that is killed or stopped is still noticed at once, because its port refuses connections. The given settings win.
//
// The election timeout keeps its default: an election in the quorum moves neither the controller nor a partition.
func WithLongTimeouts(settings []string) []string {
	return append([]string{
		"gregor.broker.heartbeat.timeout.ms=20000",
		"gregor.cluster.session.timeout.ms=20000",
		"gregor.disk.stall.timeout.ms=60000",
	}, settings...)
}

// KillAtEnd kills the nodes when the test ends, since a clean stop of the last ones would wait for a majority.
func KillAtEnd[N Node](tb testing.TB, nodes []N) {
	for _, node := range nodes {
		tb.Cleanup(func() { node.Kill(tb) })
	}
}

// AwaitFormed waits until every node lists all nodes and a controller, and returns what the last one has listed.
func AwaitFormed[N Node](tb testing.TB, nodes []N) (metadata *kmsg.MetadataResponse) {
	tb.Helper()
	request := &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{}}
	for _, node := range nodes {
		client := node.Client(tb)
		poll.For(tb, "the cluster to form", func(ctx context.Context) (err error) {
			metadata, err = request.RequestWith(ctx, client.SeedBrokers()[0])
			if err == nil && (len(metadata.Brokers) < len(nodes) || metadata.ControllerID < 0) {
				return fmt.Errorf("a node knows %d brokers and controller %d", len(metadata.Brokers), metadata.ControllerID)
			}
			return err
		})
		client.Close()
	}
	return metadata
}
