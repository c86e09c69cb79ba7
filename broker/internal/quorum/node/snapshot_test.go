package node_test

import (
	"bytes"
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"gregor/broker/internal/quorum/node"
	"gregor/broker/internal/quorum/quorumtest"
	"gregor/broker/internal/quorum/rpc"
	"gregor/internal/meta"
	"gregor/internal/testkit/waittest"
)

func frequentSnapshots(c *node.Config) { c.SnapshotThreshold = 16 }

// outgrowLog makes the running nodes write enough entries for a snapshot, and take it.
func outgrowLog(t *testing.T, n *node.Node, prefix string) {
	t.Helper()
	for i := range 12 {
		create(t, n, fmt.Sprint(prefix, i))
	}
	pass(21 * electionTimeout)
}

func installs(m rpc.Message) bool {
	return m.Kind == rpc.InstallSnapshot && bytes.Contains(m.Body, []byte(`"Request":{`))
}

func hasEntries(m rpc.Message) bool {
	return m.Kind == rpc.AppendEntries && bytes.Contains(m.Body, []byte(`"Entries":[{`))
}

func TestNodeCatchesUpDespiteALostResponseAroundASnapshot(t *testing.T) {
	for name, c := range map[string]struct {
		lose          func(rpc.Message) bool
		wantSnapshots int64
	}{"to the snapshot": {installs, 2}, "to the next entries": {hasEntries, 1}} {
		t.Run(name, func(t *testing.T) {
			simulate(t, 3, func(t *testing.T, cluster *quorumtest.Cluster) {
				leader, away := cluster.Node(cluster.Leader()), cluster.Followers()[0]
				cluster.Kill(away)
				outgrowLog(t, leader, "/n")
				var snapshots atomic.Int64
				var lost atomic.Bool
				cluster.Network.Intercept(func(_, to string, m rpc.Message) quorumtest.Fate {
					if installs(m) && snapshots.Add(1) > 10 {
						return quorumtest.Fate{LoseRequest: true} // or the clock would stand still
					}
					due := to == quorumtest.Address(away) && snapshots.Load() > 0 && c.lose(m)
					return quorumtest.Fate{LoseResponse: due && !lost.Swap(true)}
				})
				cluster.Restart(away)
				cluster.AwaitReady(away)
				pass(10 * electionTimeout)
				create(t, cluster.Node(away), "/after")
				if !lost.Load() || snapshots.Load() != c.wantSnapshots {
					t.Errorf("a response was lost: %v; %d snapshots were sent", lost.Load(), snapshots.Load())
				}
			}, frequentSnapshots)
		})
	}
}

func TestSnapshotThatEndsInsideAStaleLog(t *testing.T) {
	simulate(t, 3, func(t *testing.T, c *quorumtest.Cluster) {
		id := c.Leader()
		old := c.Node(id)
		c.Network.Isolate(quorumtest.Address(id))
		var writes sync.WaitGroup
		for i := range 80 {
			writes.Go(func() {
				ctx, cancel := context.WithTimeout(t.Context(), time.Second)
				defer cancel()
				_ = old.Multi(ctx, meta.CreateOp(fmt.Sprint("/stale", i), nil, meta.Persistent)) // cannot commit
			})
		}
		writes.Wait()
		waittest.For(t, func() bool { return !old.IsLeader() })
		leader := c.Node(c.Leader())
		outgrowLog(t, leader, "/n")
		if stale, last := old.Status().LastIndex, leader.Status().LastIndex; stale <= last {
			t.Fatalf("the stale log ends at %d, and the leader's at %d", stale, last)
		}
		var snapshots atomic.Int64
		c.Network.Intercept(func(_, _ string, m rpc.Message) quorumtest.Fate {
			return quorumtest.Fate{LoseRequest: installs(m) && snapshots.Add(1) > 10}
		})
		c.Network.Heal()
		waittest.Until(t, func() error { return old.Sync(t.Context()) })
		if snapshots.Load() != 1 || exists(t, old, "/stale0") || !exists(t, old, "/n0") {
			t.Errorf("%d snapshots were sent, or the tree is wrong", snapshots.Load())
		}
		c.Restart(id)
		c.AwaitReady(id)
	}, frequentSnapshots)
}

// The follower stores entries and takes its own snapshot, while the leader hears nothing of that.
func TestLeaderRepeatsEntriesThatAFollowerHasCompacted(t *testing.T) {
	simulate(t, 3, func(t *testing.T, c *quorumtest.Cluster) {
		leader, id := c.Node(c.Leader()), c.Followers()[0]
		c.Kill(id)
		for i := range 12 {
			create(t, leader, fmt.Sprint("/n", i))
		}
		c.Network.Intercept(func(_, to string, m rpc.Message) quorumtest.Fate {
			batch := to == quorumtest.Address(id) && hasEntries(m) && bytes.Count(m.Body, []byte(`"Index":`)) > 12
			return quorumtest.Fate{LoseResponse: batch, LoseRequest: m.Kind == rpc.Propose} // the log grows no further
		})
		c.Restart(id)
		pass(30 * electionTimeout)
		var snapshots atomic.Int64
		c.Network.Intercept(func(_, _ string, m rpc.Message) quorumtest.Fate {
			return quorumtest.Fate{LoseRequest: installs(m) && snapshots.Add(1) > 10}
		})
		c.AwaitReady(id)
		if !exists(t, c.Node(id), "/n11") || snapshots.Load() > 0 {
			t.Errorf("the follower lacks an entry, or has needed %d snapshots", snapshots.Load())
		}
	}, frequentSnapshots)
}

func TestLateHandoverDeposesNobody(t *testing.T) {
	simulate(t, 3, func(t *testing.T, c *quorumtest.Cluster) {
		old := c.Leader()
		c.Network.Intercept(func(_, _ string, m rpc.Message) (f quorumtest.Fate) {
			if m.Kind == rpc.TimeoutNow {
				f.RequestDelay = 20 * time.Second
			}
			return f
		})
		if c.Node(old).TransferLeadership(t.Context()) == nil {
			t.Fatal("the handover has not failed")
		}
		c.Kill(old)
		pass(10 * time.Second)
		leader := c.Node(c.Leader())
		term := leader.Status().Term
		if pass(15 * time.Second); leader.Status().Term != term {
			t.Errorf("the term has gone from %d to %d", term, leader.Status().Term)
		}
	})
}
