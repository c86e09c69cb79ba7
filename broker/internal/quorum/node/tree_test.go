package node_test

import (
	"context"
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"gregor/broker/internal/quorum/node"
	"gregor/broker/internal/quorum/quorumtest"
	"gregor/broker/internal/quorum/rpc"
	"gregor/internal/meta"
	"gregor/internal/meta/treetest"
)

// patient keeps a node on the real clock from depending on the speed of the machine.
func patient(c *node.Config) { c.ElectionTimeout, c.SessionTimeout = 10*time.Second, time.Minute }

func TestContractOnSingleNode(t *testing.T) {
	t.Parallel()
	treetest.Run(t, func(t *testing.T) meta.Tree { return quorumtest.Start(t, 1, patient).Node(1) })
}

func TestContractOnFollower(t *testing.T) {
	t.Parallel()
	treetest.Run(t, func(t *testing.T) meta.Tree {
		c := quorumtest.Start(t, 3, patient)
		return c.Node(c.Followers()[0])
	})
}

func TestWritesWaitForNoTimer(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		c := quorumtest.Start(t, 1)
		if took := time.Since(start); took > electionTimeout/10 {
			t.Errorf("a sole voter took %v to elect itself", took)
		}
		follower := c.Add()
		start = time.Now()
		create(t, c.Node(follower), "/a")
		create(t, c.Node(1), "/b")
		synctest.Wait()
		if took := time.Since(start); took > 0 || !exists(t, c.Node(follower), "/b") {
			t.Errorf("the follower waits to learn of commits; %v have passed", took)
		}
	})
}

// onPropose decides the fate of forwarded writes. Other messages are delivered.
func onPropose(c *quorumtest.Cluster, decide func(count int64) quorumtest.Fate) {
	var count atomic.Int64
	c.Network.Intercept(func(_, _ string, m rpc.Message) quorumtest.Fate {
		if m.Kind != rpc.Propose {
			return quorumtest.Fate{}
		}
		return decide(count.Add(1))
	})
}

func TestRepeatedWriteIsMadeOnce(t *testing.T) {
	for name, first := range map[string]quorumtest.Fate{
		"lost request":  {LoseRequest: true},
		"lost response": {LoseResponse: true},
		"late request":  {RequestDelay: 3 * electionTimeout},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, 3, func(t *testing.T, c *quorumtest.Cluster) {
				follower := c.Node(c.Followers()[0])
				create(t, follower, "/queue")
				onPropose(c, func(count int64) quorumtest.Fate {
					if count == 1 {
						return first
					}
					return quorumtest.Fate{}
				})
				must(t, follower.Multi(t.Context(), meta.SequentialOp("/queue/item", nil)))
				pass(sessionTimeout)
				if items, err := follower.Children(t.Context(), "/queue"); len(items) != 1 {
					t.Errorf("one write has created %q, %v", items, err)
				}
			})
		})
	}
}

func TestWriteThatTimedOutNeverLandsAfterSync(t *testing.T) {
	simulate(t, 3, func(t *testing.T, c *quorumtest.Cluster) {
		follower := c.Node(c.Followers()[0])
		// The first write is still in flight when the second is given up, and would hold the floor down.
		delays := map[int64]time.Duration{1: 400 * time.Millisecond, 2: 800 * time.Millisecond}
		onPropose(c, func(count int64) quorumtest.Fate { return quorumtest.Fate{RequestDelay: delays[count]} })
		var older sync.WaitGroup
		older.Go(func() {
			if err := follower.Multi(t.Context(), meta.CreateOp("/older", nil, meta.Persistent)); err != nil {
				t.Error(err)
			}
		})
		synctest.Wait()
		ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
		defer cancel()
		if err := follower.Multi(ctx, meta.CreateOp("/late", nil, meta.Persistent)); !errors.Is(err, context.DeadlineExceeded) {
			t.Fatalf("got %v, want a timeout", err)
		}
		must(t, follower.Sync(t.Context()))
		older.Wait()
		pass(sessionTimeout)
		if exists(t, follower, "/late") {
			t.Error("the write has landed after the Sync")
		}
	})
}

func TestWriteOutlastsTheLeader(t *testing.T) {
	simulate(t, 3, func(t *testing.T, c *quorumtest.Cluster) {
		follower := c.Node(c.Followers()[0])
		reconnected, changed := follower.Reconnected(), follower.Changed()
		c.Kill(c.Leader())
		create(t, follower, "/a")
		synctest.Wait()
		if !isClosed(reconnected) || !isClosed(changed) {
			t.Error("the new leader was not announced")
		}
	})
}

func TestSyncOnDeposedLeaderFails(t *testing.T) {
	simulate(t, 3, func(t *testing.T, c *quorumtest.Cluster) {
		leader := c.Leader()
		nonvoter := c.Add() // raft's VerifyLeader would take its response for a vote
		for _, id := range c.Followers() {
			if id != nonvoter {
				c.Network.Isolate(quorumtest.Address(id))
			}
		}
		if err := c.Node(leader).Sync(t.Context()); !errors.Is(err, node.ErrNoMajority) {
			t.Errorf("got %v, want ErrNoMajority", err)
		}
	})
}

func TestSyncAfterAllRestartSeesEveryWrite(t *testing.T) {
	simulate(t, 3, func(t *testing.T, c *quorumtest.Cluster) {
		create(t, c.Node(c.Leader()), "/a")
		for _, id := range c.IDs() {
			c.Kill(id)
		}
		for _, id := range c.IDs() {
			c.Restart(id) // no node knows a commit index now
		}
		for _, id := range c.IDs() {
			must(t, c.Node(id).Sync(t.Context()))
			if !exists(t, c.Node(id), "/a") {
				t.Errorf("node %d misses the write", id)
			}
		}
	})
}

func TestNoMajority(t *testing.T) {
	simulate(t, 3, func(t *testing.T, c *quorumtest.Cluster) {
		create(t, c.Node(3), "/a")
		c.Kill(1)
		c.Network.Isolate(quorumtest.Address(2))
		start := time.Now()
		err := c.Node(3).Multi(t.Context(), meta.CreateOp("/b", nil, meta.Persistent))
		if !errors.Is(err, node.ErrNoMajority) || !errors.Is(err, context.DeadlineExceeded) || time.Since(start) >= 5*time.Second {
			t.Fatalf("after %v: %v", time.Since(start), err)
		}
		for _, want := range []string{"needs 2 of its 3 voters", "node 1 at node1:9092", "connection refused", "node 2 at node2:9092"} {
			if !strings.Contains(err.Error(), want) {
				t.Errorf("%q lacks %q", err, want)
			}
		}
		if !exists(t, c.Node(3), "/a") {
			t.Error("reads do not go on")
		}
		c.Restart(1)
		create(t, c.Node(3), "/b")
	})
}

func TestCloseEndsCallsInFlight(t *testing.T) {
	simulate(t, 3, func(t *testing.T, c *quorumtest.Cluster) {
		c.Network.Isolate(quorumtest.Address(2))
		failed := make(chan error)
		go func() { failed <- c.Node(2).Sync(t.Context()) }()
		must(t, c.Node(2).Close())
		if err := <-failed; !errors.Is(err, meta.ErrClosed) || !isClosed(c.Node(2).Done()) {
			t.Errorf("got %v, want ErrClosed", err)
		}
	})
}

func BenchmarkWrite(b *testing.B) {
	c := quorumtest.Start(b, 3, patient)
	create(b, c.Node(1), "/a")
	data := make([]byte, 100)
	for _, role := range []struct {
		name string
		id   int32
	}{{"leader", c.Leader()}, {"follower", c.Followers()[0]}} {
		b.Run(role.name, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				must(b, c.Node(role.id).Multi(b.Context(), meta.SetOp("/a", data, meta.AnyVersion)))
			}
		})
	}
}
