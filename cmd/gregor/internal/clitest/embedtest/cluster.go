package embedtest

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync"
	"testing"

	"gregor/broker"
	"gregor/cmd/gregor/internal/clitest"
)

// Cluster has the brokers 1, 2 and 3 on the built-in quorum. It stops when its test ends.
type Cluster struct {
	// These are in the order of the ids.
	Nodes       []*broker.Broker
	Addrs, Dirs []string

	t       testing.TB
	options []func(id int, config *broker.Config)
	unused  map[int]net.Listener // by id, until the first start
}

// StartCluster starts a cluster on free ports. The options change the configuration at each start of a node.
func StartCluster(t testing.TB, options ...func(id int, config *broker.Config)) *Cluster {
	c := &Cluster{Nodes: make([]*broker.Broker, 3), t: t, options: options, unused: map[int]net.Listener{}}
	for id := 1; id <= len(c.Nodes); id++ {
		c.unused[id] = clitest.Listen(t)
		c.Addrs = append(c.Addrs, c.unused[id].Addr().String())
		c.Dirs = append(c.Dirs, t.TempDir())
	}
	c.Start(1, 2, 3)
	return c
}

// Start starts stopped nodes together, because each waits for a majority.
func (c *Cluster) Start(ids ...int) {
	var starts sync.WaitGroup
	errs := make([]error, len(ids))
	for i, id := range ids {
		config := broker.Config{Listener: c.unused[id], Settings: map[string]string{
			"gregor.cluster": strings.Join(c.Addrs, ","), "node.id": fmt.Sprint(id), "log.dirs": c.Dirs[id-1],
			"controlled.shutdown.enable": "false", "auto.leader.rebalance.enable": "false",
			// A busy machine must not look like a failed node.
			"gregor.cluster.session.timeout.ms": "60000", "gregor.broker.heartbeat.timeout.ms": "60000",
		}}
		delete(c.unused, id)
		if config.Listener == nil {
			listener, err := net.Listen("tcp", c.Addrs[id-1])
			clitest.Check(c.t, err)
			config.Listener = listener
		}
		for _, option := range c.options {
			option(id, &config)
		}
		node, err := broker.New(config)
		clitest.Check(c.t, err)
		c.t.Cleanup(func() { _ = node.Shutdown(context.Background()) }) // the last nodes have no quorum to leave
		c.Nodes[id-1] = node
		starts.Go(func() { errs[i] = node.Start(c.t.Context()) })
	}
	starts.Wait()
	clitest.Check(c.t, errors.Join(errs...))
}

// Stop stops a node cleanly.
func (c *Cluster) Stop(id int) { clitest.Check(c.t, c.Nodes[id-1].Shutdown(c.t.Context())) }
