package node_test

import (
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"gregor/broker/internal/quorum/node"
	"gregor/broker/internal/quorum/quorumtest"
	"gregor/broker/internal/quorum/state"
	"gregor/internal/meta"
	"gregor/internal/testkit/waittest"
)

// disk is a raft log whose writes can be slow, fail, or store something else.
type disk struct {
	raft.LogStore
	delay atomic.Int64
	full  atomic.Bool
	newer atomic.Bool // commands are replaced with ones of an unknown format
}

func (d *disk) StoreLogs(entries []*raft.Log) error {
	stall(time.Duration(d.delay.Load()))
	if d.full.Load() {
		return syscall.ENOSPC
	}
	for _, e := range entries {
		if d.newer.Load() && e.Type == raft.LogCommand {
			e.Data = []byte{0x7f, 1}
		}
	}
	return d.LogStore.StoreLogs(entries)
}

// simulateDisks is like simulate with three voters, and gives the test their disks by node id.
func simulateDisks(t *testing.T, test func(*testing.T, *quorumtest.Cluster, map[int32]*disk)) {
	disks := map[int32]*disk{}
	simulate(t, 3, func(t *testing.T, c *quorumtest.Cluster) {
		register(t, c)
		test(t, c, disks)
	}, func(c *node.Config) {
		d := &disk{LogStore: c.Store.Log}
		disks[c.Store.Identity.Self.Node], c.Store.Log = d, d
	})
}

func TestSlowDisksCauseNoElection(t *testing.T) {
	simulateDisks(t, func(t *testing.T, c *quorumtest.Cluster, disks map[int32]*disk) {
		leader := c.Node(c.Leader())
		term := leader.Status().Term
		for _, d := range disks {
			d.delay.Store(int64(3 * electionTimeout))
		}
		create(t, leader, "/a")
		pass(5 * sessionTimeout)
		for _, d := range disks {
			d.delay.Store(0)
		}
		requireRegistered(t, c, c.IDs()...)
		if now := leader.Status().Term; now != term {
			t.Errorf("the term has gone from %d to %d", term, now)
		}
	})
}

func TestNodeWithBadDiskIsLeftBehindAndReturns(t *testing.T) {
	full := func(d *disk) { d.full.Store(true) }
	hanging := func(d *disk) { d.delay.Store(int64(30 * time.Second)) }
	for name, fault := range map[string]struct {
		onLeader bool
		start    func(*disk)
	}{
		"full leader": {true, full}, "full follower": {false, full},
		"hanging leader": {true, hanging}, "hanging follower": {false, hanging},
	} {
		t.Run(name, func(t *testing.T) {
			simulateDisks(t, func(t *testing.T, c *quorumtest.Cluster, disks map[int32]*disk) {
				victim, other := c.Followers()[0], c.Followers()[1]
				if fault.onLeader {
					victim = c.Leader()
				}
				fault.start(disks[victim])
				if took := timeUntil(t, func() bool { return c.Node(other).Sync(t.Context()) == nil }); took > 4*sessionTimeout {
					t.Errorf("writes have paused for %v", took)
				}
				// With a session it could be a controller that never learns of a change.
				timeUntilGone(t, c.Node(other), victim)
				create(t, c.Node(other), "/a")
				disks[victim].full.Store(false)
				disks[victim].delay.Store(0)
				waittest.Until(t, func() error { return c.Node(victim).Sync(t.Context()) })
				if !exists(t, c.Node(victim), "/a") {
					t.Error("the node has not caught up")
				}
				requireRegistered(t, c, other)
			})
		})
	}
}

func TestAllDisksFull(t *testing.T) {
	simulateDisks(t, func(t *testing.T, c *quorumtest.Cluster, disks map[int32]*disk) {
		leader := c.Node(c.Leader())
		for _, d := range disks {
			d.full.Store(true)
		}
		err := leader.Multi(t.Context(), meta.CreateOp("/a", nil, meta.Persistent))
		if err == nil || !strings.Contains(err.Error(), syscall.ENOSPC.Error()) {
			t.Errorf("got %v, want an error that names the full disk", err)
		}
		pass(time.Minute)
		for _, d := range disks {
			d.full.Store(false)
		}
		waittest.Until(t, func() error { return leader.Sync(t.Context()) })
		requireRegistered(t, c, c.IDs()...)
	})
}

func TestChangeOfServersOnFullDiskLeavesNoTrace(t *testing.T) {
	simulateDisks(t, func(t *testing.T, c *quorumtest.Cluster, disks map[int32]*disk) {
		leader, other := c.Leader(), c.Node(c.Followers()[0])
		disks[leader].full.Store(true)
		if err := c.Node(leader).DemoteVoter(t.Context(), other.Self()); err == nil {
			t.Fatal("the change has succeeded")
		}
		waittest.Until(t, func() error { return other.Sync(t.Context()) })
		disks[leader].full.Store(false)
		waittest.Until(t, func() error { return c.Node(leader).Sync(t.Context()) })
		if got, want := c.Node(leader).Servers(), other.Servers(); !slices.Equal(got, want) {
			t.Errorf("the former leader has the servers %#v, and the others %#v", got, want)
		}
	})
}

func TestEntryOfLaterReleaseStopsTheNode(t *testing.T) {
	simulateDisks(t, func(t *testing.T, c *quorumtest.Cluster, disks map[int32]*disk) {
		victim := c.Followers()[0]
		disks[victim].newer.Store(true)
		create(t, c.Node(c.Leader()), "/a")
		<-c.Node(victim).Done()
		if err := c.Node(victim).Sync(t.Context()); !errors.Is(err, state.ErrNewerFormat) {
			t.Errorf("got %v, want ErrNewerFormat", err)
		}
	})
}
