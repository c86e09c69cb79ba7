package quorumtest

import (
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"

	"gregor/broker/internal/quorum/node"
	"gregor/broker/internal/quorum/rpc"
	"gregor/broker/internal/quorum/state"
	"gregor/broker/internal/quorum/store"
	"gregor/internal/testkit/waittest"
)

// Address returns the address of the node with an id.
func Address(id int32) string { return fmt.Sprintf("node%d:9092", id) }

// Cluster is a quorum whose nodes have the ids 1, 2 and so on. It stops with the test. Only Node may be called from
// other goroutines than the test's.
type Cluster struct {
	Network *Network

	t       testing.TB
	options []func(*node.Config)
	root    string // has the directories of the nodes

	mu    sync.Mutex
	nodes map[int32]*node.Node // the latest start of each
}

// Start returns a quorum of voters that are ready. The options change the configuration at each start of a node.
func Start(t testing.TB, voters int, options ...func(*node.Config)) *Cluster {
	t.Helper()
	return StartOn(t, NewNetwork(0), voters, options...)
}

// StartOn is like Start on a given network.
func StartOn(t testing.TB, network *Network, voters int, options ...func(*node.Config)) *Cluster {
	t.Helper()
	c := &Cluster{Network: network, t: t, options: options, root: t.TempDir(), nodes: map[int32]*node.Node{}}
	t.Cleanup(func() {
		for _, id := range c.IDs() {
			c.Kill(id)
		}
		network.Wait()
	})
	c.must(os.Mkdir(c.Dir(1), 0o700))
	c.must(store.CreateFounder(c.Dir(1), identity(1), Address(1), state.New()))
	c.Restart(1)
	c.AwaitReady(1)
	for range voters - 1 {
		id := c.Add()
		c.onLeader(func(leader *node.Node) error { return leader.AddVoter(t.Context(), c.Node(id).Self(), Address(id)) })
	}
	// A node that has not learned of the last promotion would not vote for the promoted node.
	for _, id := range c.IDs() {
		waittest.Until(t, func() error { return c.Node(id).Sync(t.Context()) })
	}
	return c
}

func identity(id int32) store.Identity {
	return store.Identity{
		Quorum: rpc.Quorum{Cluster: "test", Generation: 1, Founder: "directory1"},
		Self:   rpc.Member{Node: id, Directory: fmt.Sprint("directory", id)},
	}
}

// Add adds an empty node as a nonvoter, and returns its id when it is ready.
func (c *Cluster) Add() int32 {
	c.t.Helper()
	id := c.StartJoiner()
	c.onLeader(func(leader *node.Node) error {
		return leader.AddNonvoter(c.t.Context(), c.Node(id).Self(), Address(id))
	})
	c.AwaitReady(id)
	return id
}

// StartJoiner starts an empty node that the leader does not know, and returns its id.
func (c *Cluster) StartJoiner() int32 {
	c.t.Helper()
	id := int32(len(c.IDs()) + 1)
	c.must(os.Mkdir(c.Dir(id), 0o700))
	c.must(store.CreateJoiner(c.Dir(id), identity(id)))
	c.Restart(id)
	return id
}

// IDs returns the ids of all nodes, including those that have stopped, in order.
func (c *Cluster) IDs() []int32 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Sorted(maps.Keys(c.nodes))
}

// Dir returns a node's metadata directory.
func (c *Cluster) Dir(id int32) string { return filepath.Join(c.root, fmt.Sprint(id)) }

// Node returns the latest start of a node, which may have stopped.
func (c *Cluster) Node(id int32) *node.Node {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.nodes[id]
}

// Kill stops a node as the death of its process would: its address refuses connections.
func (c *Cluster) Kill(id int32) {
	c.t.Helper()
	c.Network.Listen(Address(id), nil)
	c.must(c.Node(id).Abandon())
}

// Restart kills a node if it runs, and starts it from its directory. It does not wait until the node is ready.
func (c *Cluster) Restart(id int32) {
	c.t.Helper()
	if c.Node(id) != nil {
		c.Kill(id)
	}
	disk, err := store.Open(c.Dir(id))
	c.must(err)
	config := node.Config{Store: disk, Network: c.Network.From(Address(id)), Mux: new(rpc.Mux), Address: Address(id)}
	for _, option := range c.options {
		option(&config)
	}
	n, err := node.Start(config)
	c.must(err)
	c.Network.Listen(Address(id), config.Mux)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.nodes[id] = n
}

// AwaitReady waits until nodes have their sessions.
func (c *Cluster) AwaitReady(ids ...int32) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), waittest.Timeout)
	defer cancel()
	for _, id := range ids {
		c.must(c.Node(id).WaitReady(ctx))
	}
}

// Leader waits until exactly one node believes that it leads, and returns its id.
func (c *Cluster) Leader() int32 {
	c.t.Helper()
	var leaders []int32
	waittest.For(c.t, func() bool {
		leaders = slices.DeleteFunc(c.IDs(), func(id int32) bool { return !c.Node(id).IsLeader() })
		return len(leaders) == 1
	})
	return leaders[0]
}

// Followers returns the ids of all nodes but the leader.
func (c *Cluster) Followers() []int32 {
	c.t.Helper()
	leader := c.Leader()
	return slices.DeleteFunc(c.IDs(), func(id int32) bool { return id == leader })
}

// onLeader repeats a change of the configuration if an election interrupts it.
func (c *Cluster) onLeader(change func(leader *node.Node) error) {
	c.t.Helper()
	waittest.Until(c.t, func() error { return change(c.Node(c.Leader())) })
}

func (c *Cluster) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}
