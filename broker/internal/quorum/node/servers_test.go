package node_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"gregor/broker/internal/quorum/node"
	"gregor/broker/internal/quorum/quorumtest"
	"gregor/broker/internal/quorum/rpc"
	"gregor/broker/internal/quorum/state"
	"gregor/internal/meta"
	"gregor/internal/testkit/seedtest"
)

func shortLog(c *node.Config) { c.SnapshotThreshold = 8 }

// compact makes enough writes for a snapshot with shortLog, and waits for it.
func compact(t *testing.T, leader *node.Node) {
	for range 8 {
		must(t, leader.Sync(t.Context()))
	}
	pass(20 * electionTimeout)
}

// createLarge writes more than rpc.MaxBody of data that cannot be compressed, and returns a check for it.
func createLarge(t *testing.T, n *node.Node) (check func(*node.Node)) {
	values := make([][]byte, 5)
	noise := seedtest.Noise(t)
	for i := range values {
		values[i] = make([]byte, 1<<20)
		noise.Read(values[i])
		must(t, n.Multi(t.Context(), meta.CreateOp(fmt.Sprint("/large", i), values[i], meta.Persistent)))
	}
	return func(n *node.Node) {
		t.Helper()
		for i, want := range values {
			if got, _, err := n.Get(t.Context(), fmt.Sprint("/large", i)); !bytes.Equal(got, want) {
				t.Errorf("value %d has %d bytes, %v", i, len(got), err)
			}
		}
	}
}

func TestLateJoinerGetsSnapshotLargerThanAMessage(t *testing.T) {
	simulate(t, 1, func(t *testing.T, c *quorumtest.Cluster) {
		check := createLarge(t, c.Node(1))
		compact(t, c.Node(1))
		var pieces atomic.Int64
		c.Network.Intercept(func(_, _ string, m rpc.Message) quorumtest.Fate {
			return quorumtest.Fate{LoseResponse: m.Kind == rpc.InstallSnapshot && pieces.Add(1) == 2}
		})
		joiner := c.Add()
		check(c.Node(joiner))
		if pieces.Load() < 8 {
			t.Errorf("only %d messages have carried the snapshot", pieces.Load())
		}
		c.Restart(joiner)
		check(c.Node(joiner))
	}, shortLog)
}

func TestFollowerGetsBatchLargerThanAMessage(t *testing.T) {
	simulate(t, 1, func(t *testing.T, c *quorumtest.Cluster) {
		follower := c.Add()
		c.Kill(follower)
		check := createLarge(t, c.Node(1))
		c.Restart(follower)
		c.AwaitReady(follower)
		check(c.Node(follower))
	})
}

func TestSnapshotFiresWatchesAndExpired(t *testing.T) {
	simulate(t, 3, func(t *testing.T, c *quorumtest.Cluster) {
		leader, victim := c.Node(c.Leader()), c.Followers()[0]
		events, err := c.Node(victim).Watch(t.Context(), "/a")
		must(t, err)
		expired := c.Node(victim).Expired()
		c.Network.Isolate(quorumtest.Address(victim))
		pass(2 * sessionTimeout)
		create(t, leader, "/a")
		compact(t, leader)
		c.Network.Heal()
		<-events
		<-expired
		if !exists(t, c.Node(victim), "/a") {
			t.Error("the event came before the change")
		}
		create(t, c.Node(victim), "/b")
	}, shortLog)
}

func TestOnlyMembersHaveSessions(t *testing.T) {
	simulate(t, 3, func(t *testing.T, c *quorumtest.Cluster) {
		register(t, c)
		stranger := c.Node(c.StartJoiner())
		ctx, cancel := context.WithTimeout(t.Context(), sessionTimeout)
		defer cancel()
		if err := stranger.WaitReady(ctx); err == nil || !strings.Contains(err.Error(), "not a member") {
			t.Errorf("a node that was never added: %v", err)
		}
		leader, removed := c.Node(c.Leader()), c.Node(c.Followers()[0])
		if err := removed.RemoveServer(t.Context(), leader.Self()); !errors.Is(err, rpc.ErrNotLeader) {
			t.Errorf("a change on a follower: %v", err)
		}
		must(t, leader.RemoveServer(t.Context(), removed.Self()))
		if took := timeUntilGone(t, leader, removed.Self().Node); took > electionTimeout {
			t.Errorf("the session has ended after %v", took)
		}
		err := propose(t, c, removed, state.BeginSession(removed.Self(), 1))
		if !errors.Is(err, rpc.ErrRejected) || len(leader.Servers()) != 2 {
			t.Errorf("a removed node begins a session: %v; servers %v", err, leader.Servers())
		}
	})
}

// propose sends an entry to the leader in the name of a node.
func propose(t *testing.T, c *quorumtest.Cluster, from *node.Node, entry []byte) error {
	leader := c.Leader()
	m := rpc.Message{Kind: rpc.Propose, Quorum: from.Quorum(), From: from.Self(), To: c.Node(leader).Self(), Body: entry}
	_, err := c.Network.From(quorumtest.Address(from.Self().Node)).Call(t.Context(), quorumtest.Address(leader), m)
	return err
}

func TestLeaderRejectsMalformedEntry(t *testing.T) {
	simulate(t, 1, func(t *testing.T, c *quorumtest.Cluster) {
		if err := propose(t, c, c.Node(1), []byte{0xff, 1, 2}); !errors.Is(err, rpc.ErrRejected) {
			t.Errorf("got %v, want ErrRejected", err)
		}
		create(t, c.Node(1), "/a")
	})
}

func TestLeaderCanRemoveItself(t *testing.T) {
	simulate(t, 3, func(t *testing.T, c *quorumtest.Cluster) {
		register(t, c)
		leader, others := c.Node(c.Leader()), c.Followers()
		must(t, leader.RemoveServer(t.Context(), leader.Self()))
		timeUntilGone(t, c.Node(others[0]), leader.Self().Node)
		requireRegistered(t, c, others...)
	})
}

func TestLeadershipGoesOnlyToAnEligibleVoter(t *testing.T) {
	only := func(id int32) func(rpc.Server) bool { return func(s rpc.Server) bool { return s.Node == id } }
	simulate(t, 3, func(t *testing.T, c *quorumtest.Cluster) {
		voters := c.IDs()
		c.Add() // a nonvoter
		for _, chosen := range c.IDs() {
			for _, first := range voters {
				if leader := c.Leader(); leader != first {
					must(t, c.Node(leader).TransferLeadershipTo(t.Context(), only(first)))
				}
				pass(electionTimeout)
				err := c.Node(first).TransferLeadershipTo(t.Context(), only(chosen))
				pass(electionTimeout)
				want := first
				if slices.Contains(voters, chosen) {
					want = chosen
				}
				if got := c.Leader(); got != want || (err == nil) != (want != first) {
					t.Fatalf("node %d may hand over only to node %d: node %d leads, want %d; error: %v", first, chosen, got, want, err)
				}
			}
		}
	})
}

// A node that is stopping has ended its session, but still responds.
func TestLeadershipDoesNotGoToAVoterThatIsStopping(t *testing.T) {
	for i := range 2 {
		t.Run(fmt.Sprint("follower ", i), func(t *testing.T) {
			simulate(t, 3, func(t *testing.T, c *quorumtest.Cluster) {
				leader, followers := c.Node(c.Leader()), c.Followers()
				stopping, running := followers[i], followers[1-i]
				c.Network.Intercept(func(_, _ string, m rpc.Message) quorumtest.Fate {
					return quorumtest.Fate{LoseRequest: m.Kind == rpc.Propose && m.From.Node == stopping}
				})
				must(t, leader.EndSession(t.Context(), stopping))
				pass(electionTimeout / 10)
				must(t, leader.TransferLeadership(t.Context()))
				if got := c.Leader(); got != running {
					t.Errorf("node %d leads, want %d", got, running)
				}
			})
		})
	}
}

func TestFailedTransfersLeaveTheLeaderWorking(t *testing.T) {
	simulate(t, 2, func(t *testing.T, c *quorumtest.Cluster) {
		leader, follower := c.Node(c.Leader()), c.Followers()[0]
		c.Network.Intercept(func(_, _ string, m rpc.Message) quorumtest.Fate {
			return quorumtest.Fate{LoseRequest: bytes.Contains(m.Body, []byte(`"Entries":[{`))}
		})
		ctx, cancel := context.WithTimeout(t.Context(), electionTimeout/10)
		defer cancel()
		_ = leader.Sync(ctx) // puts the leader ahead
		for range 2 {
			if leader.TransferLeadership(t.Context()) == nil {
				t.Fatal("a follower that gets no entries has taken over")
			}
			synctest.Wait()
		}
		c.Kill(follower)
		pass(sessionTimeout)
		c.Network.Intercept(nil)
		c.Restart(follower)
		create(t, leader, "/a")
	})
}

func TestStatusShowsProgress(t *testing.T) {
	simulate(t, 3, func(t *testing.T, c *quorumtest.Cluster) {
		leader, victim := c.Node(c.Leader()), c.Followers()[0]
		c.Kill(victim)
		backup := t.TempDir()
		must(t, os.CopyFS(backup, os.DirFS(c.Dir(victim))))
		pass(electionTimeout)
		status := leader.Status()
		for _, p := range status.Servers {
			if dead := p.Node == victim; p.Gone() != dead || (p.Match == status.LastIndex) == dead || !p.Voter {
				t.Errorf("last index %d, and %+v", status.LastIndex, p)
			}
		}

		c.Restart(victim)
		create(t, c.Node(victim), "/a")
		synctest.Wait()
		c.Kill(victim)
		must(t, os.RemoveAll(c.Dir(victim)))
		must(t, os.CopyFS(c.Dir(victim), os.DirFS(backup)))
		c.Restart(victim)
		c.AwaitReady(victim)
		if !exists(t, c.Node(victim), "/a") {
			t.Error("a node that was restored from a backup does not catch up")
		}
	})
}

func TestCallLeader(t *testing.T) {
	describe := func(c *node.Config) {
		self := c.Store.Identity.Self
		c.Mux.Handle(rpc.Describe, func(_ context.Context, m rpc.Message) ([]byte, error) {
			if len(m.Body) == 0 {
				return nil, rpc.ErrRejected
			}
			return []byte{byte(self.Node)}, nil
		})
	}
	simulate(t, 3, func(t *testing.T, c *quorumtest.Cluster) {
		others := c.Followers()
		c.Kill(c.Leader())
		for _, id := range others {
			if got, err := c.Node(id).CallLeader(t.Context(), rpc.Describe, []byte{0}); err != nil || int32(got[0]) != c.Leader() {
				t.Errorf("node %d got %v, %v", id, got, err)
			}
			if _, err := c.Node(id).CallLeader(t.Context(), rpc.Describe, nil); !errors.Is(err, rpc.ErrRejected) {
				t.Errorf("node %d got %v, want ErrRejected", id, err)
			}
		}
	}, describe)
}
