package harness

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"gregor/compat/internal/cluster/nodeset"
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
	cfg.Flags = nodeset.Flags(addrs)
	cfg.Set = nodeset.WithLongTimeouts(cfg.Set)
	var nodes []*Broker
	for _, cfg.Listen = range addrs {
		nodes = append(nodes, Launch(tb, cfg))
	}
	nodeset.KillAtEnd(tb, nodes)
	for _, node := range nodes {
		node.AwaitReady(tb)
	}
	m := nodeset.AwaitFormed(tb, nodes)
	if m.Brokers[0].NodeID == m.ControllerID {
		slices.Reverse(m.Brokers)
	}
	entry := nodes[slices.Index(addrs, fmt.Sprintf("%s:%d", m.Brokers[0].Host, m.Brokers[0].Port))]
	for _, node := range m.Brokers {
		entry.replicas = append(entry.replicas, node.NodeID)
	}
	return entry
}
