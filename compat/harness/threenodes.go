package harness

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// OnThreeNodes reports whether GREGOR_COMPAT_THREE_NODES=1.
func OnThreeNodes() bool { return os.Getenv("GREGOR_COMPAT_THREE_NODES") == "1" }

// fitsAnyNode reports whether three brokers can be started with c.
func (c Config) fitsAnyNode() bool {
	namesListener := func(setting string) bool { return strings.Contains(setting, "listener") }
	return !c.Alone && c.Dir == "" && c.Listen == "" && c.File == "" && len(c.Flags) == 0 &&
		!slices.ContainsFunc(c.Set, namesListener)
}

// startThreeNodes starts a cluster and returns a node that is not its controller.
func startThreeNodes(tb testing.TB, cfg Config) *Broker {
	tb.Helper()
	addrs := []string{freeAddr(tb), freeAddr(tb), freeAddr(tb)}
	cfg.Flags = []string{"--cluster", strings.Join(addrs, ",")}
	// The tests expect no failover but those that they cause, also on a busy machine.
	cfg.Set = append([]string{"gregor.broker.heartbeat.timeout.ms=20000", "gregor.disk.stall.timeout.ms=60000"}, cfg.Set...)
	var nodes []*Broker
	for _, cfg.Listen = range addrs {
		nodes = append(nodes, Launch(tb, cfg))
	}
	tb.Cleanup(func() { // the last nodes would wait for a majority to stop cleanly
		for _, node := range nodes {
			node.Kill(tb)
		}
	})
	for _, node := range nodes {
		node.AwaitReady(tb)
	}
	var brokers []*kgo.Broker
	for _, node := range nodes {
		brokers = append(brokers, node.Client(tb).SeedBrokers()[0])
	}
	for deadline := time.Now().Add(startLimit); time.Now().Before(deadline); time.Sleep(20 * time.Millisecond) {
		m := formed(tb, brokers)
		if m == nil {
			continue
		}
		if m.Brokers[0].NodeID == m.ControllerID {
			slices.Reverse(m.Brokers)
		}
		entry := nodes[slices.Index(addrs, fmt.Sprintf("%s:%d", m.Brokers[0].Host, m.Brokers[0].Port))]
		for _, node := range m.Brokers {
			entry.replicas = append(entry.replicas, node.NodeID)
		}
		return entry
	}
	tb.Fatalf("three nodes have no controller after %v:\n%s", startLimit, tail(nodes[0].Log(), 4000))
	return nil
}

// formed returns the metadata once every node lists all nodes and a controller, and nil until then.
func formed(tb testing.TB, brokers []*kgo.Broker) (m *kmsg.MetadataResponse) {
	for _, b := range brokers {
		var err error
		m, err = (&kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{}}).RequestWith(tb.Context(), b)
		if err != nil || len(m.Brokers) < len(brokers) || m.ControllerID < 0 {
			return nil
		}
	}
	return m
}
