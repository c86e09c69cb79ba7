package node_test

import (
	"context"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"gregor/broker/internal/quorum/node"
	"gregor/broker/internal/quorum/quorumtest"
	"gregor/broker/internal/quorum/rpc"
	"gregor/internal/meta"
	"gregor/internal/testkit/waittest"
)

// timeUntilGone returns how long a node's ephemeral node stays visible to an observer.
func timeUntilGone(t *testing.T, observer *node.Node, id int32) time.Duration {
	t.Helper()
	return timeUntil(t, func() bool { return !exists(t, observer, ephemeral(id)) })
}

func TestSessionOfSilentNodeExpires(t *testing.T) {
	for name, cut := range map[string]func(n *quorumtest.Network, leader, victim string){
		"both ways":       func(n *quorumtest.Network, _, victim string) { n.Isolate(victim) },
		"to the leader":   func(n *quorumtest.Network, leader, victim string) { n.Cut(victim, leader) },
		"from the leader": func(n *quorumtest.Network, leader, victim string) { n.Cut(leader, victim) },
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, 3, func(t *testing.T, c *quorumtest.Cluster) {
				register(t, c)
				leader, victim, other := c.Leader(), c.Followers()[0], c.Followers()[1]
				expired, term := c.Node(victim).Expired(), c.Node(leader).Status().Term
				pass(sessionTimeout)
				cut(c.Network, quorumtest.Address(leader), quorumtest.Address(victim))
				took := timeUntilGone(t, c.Node(other), victim)
				if took < sessionTimeout*3/4 || took > sessionTimeout*5/4 {
					t.Errorf("the session has ended after %v, want about %v", took, sessionTimeout)
				}
				pass(5 * sessionTimeout)
				if name == "both ways" {
					c.Network.Heal()
				} else {
					term++ // the voter that reaches both takes over, once
				}
				waittest.For(t, func() bool { return isClosed(expired) })
				must(t, c.Node(victim).Multi(t.Context(), meta.CreateOp(ephemeral(victim), nil, meta.Ephemeral)))
				requireRegistered(t, c, leader, other, victim)
				if now := c.Node(leader).Status().Term; now != term {
					t.Errorf("the term is %d, want %d", now, term)
				}
			})
		})
	}
}

func TestSessionEndsAtOnceWhenNodeIsGone(t *testing.T) {
	for name, successor := range map[string]func(*node.Node) *rpc.Mux{
		"refused port": func(*node.Node) *rpc.Mux { return nil },
		"other member": func(old *node.Node) *rpc.Mux {
			mux := new(rpc.Mux)
			mux.SetIdentity(old.Quorum(), rpc.Member{Node: old.Self().Node, Directory: "new"})
			return mux
		},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, 3, func(t *testing.T, c *quorumtest.Cluster) {
				register(t, c)
				victim, other := c.Followers()[0], c.Followers()[1]
				c.Kill(victim)
				c.Network.Listen(quorumtest.Address(victim), successor(c.Node(victim)))
				if took := timeUntilGone(t, c.Node(other), victim); took > electionTimeout/4 {
					t.Errorf("the session has ended after %v", took)
				}
			})
		})
	}
}

func TestOnlyTheKilledLeaderLosesItsSession(t *testing.T) {
	simulate(t, 3, func(t *testing.T, c *quorumtest.Cluster) {
		register(t, c)
		leader, others := c.Leader(), c.Followers()
		c.Kill(leader)
		c.Leader()
		if took := timeUntilGone(t, c.Node(others[0]), leader); took > electionTimeout/4 {
			t.Errorf("the session has ended %v after the election", took)
		}
		pass(2 * sessionTimeout)
		requireRegistered(t, c, others...)
	})
}

func TestRestartReplacesTheSessionWithoutWaiting(t *testing.T) {
	for name, downtime := range map[string]time.Duration{"at once": 0, "after a minute": time.Minute} {
		t.Run(name, func(t *testing.T) {
			simulate(t, 3, func(t *testing.T, c *quorumtest.Cluster) {
				register(t, c)
				victim := c.Followers()[0]
				c.Kill(victim)
				pass(downtime)
				start := time.Now()
				c.Restart(victim)
				c.AwaitReady(victim)
				if took := time.Since(start); took > electionTimeout {
					t.Errorf("ready after %v", took)
				}
				must(t, c.Node(victim).Multi(t.Context(), meta.CreateOp(ephemeral(victim), nil, meta.Ephemeral)))
				pass(2 * sessionTimeout)
				requireRegistered(t, c, c.IDs()...)
			})
		})
	}
}

func TestSessionsOutlastTheLossOfTheMajority(t *testing.T) {
	simulate(t, 3, func(t *testing.T, c *quorumtest.Cluster) {
		register(t, c)
		for _, id := range c.IDs() {
			c.Network.Isolate(quorumtest.Address(id))
		}
		pass(10 * sessionTimeout)
		c.Network.Heal()
		pass(2 * sessionTimeout)
		requireRegistered(t, c, c.IDs()...)
	})
}

func TestLeaderThatCannotBeCalledHandsOver(t *testing.T) {
	simulate(t, 3, func(t *testing.T, c *quorumtest.Cluster) {
		register(t, c)
		leader, others := c.Leader(), c.Followers()
		c.Network.Cut("", quorumtest.Address(leader))
		timeUntilGone(t, c.Node(others[0]), leader)
		pass(5 * sessionTimeout)
		requireRegistered(t, c, others...)
	})
}

// logLines is a slog.Handler that records what is logged at the info level and above.
type logLines struct {
	slog.Handler
	mu    sync.Mutex
	lines []string
}

func (l *logLines) Enabled(_ context.Context, level slog.Level) bool { return level >= slog.LevelInfo }

func (l *logLines) Handle(_ context.Context, r slog.Record) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lines = append(l.lines, r.Message)
	return nil
}

func (l *logLines) take() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	lines := l.lines
	l.lines = nil
	return lines
}

func TestLogIsQuiet(t *testing.T) {
	log := &logLines{Handler: slog.DiscardHandler}
	simulate(t, 3, func(t *testing.T, c *quorumtest.Cluster) {
		pass(time.Second)
		log.take()
		last := c.Node(1).Status().LastIndex
		pass(time.Minute)
		if lines := log.take(); len(lines) > 0 || c.Node(1).Status().LastIndex != last {
			t.Errorf("an idle quorum has logged %q, or appended entries", lines)
		}
		c.Kill(c.Followers()[0])
		pass(time.Minute)
		if lines := log.take(); len(lines) != 1 || !strings.Contains(lines[0], "ending the session") {
			t.Errorf("with one node down: %q", lines)
		}
		c.Kill(c.Leader())
		pass(time.Minute)
		if lines := log.take(); len(lines) != 2 || lines[0] != "metadata cannot be changed" {
			t.Errorf("without a majority: %q", lines)
		}
	}, func(c *node.Config) { c.Logger = slog.New(log) })
}

func TestCloseEndsTheSessionAndHandsOver(t *testing.T) {
	for name, othersDown := range map[string]int{"all up": 0, "its vote is needed": 1} {
		t.Run(name, func(t *testing.T) {
			simulate(t, 3, func(t *testing.T, c *quorumtest.Cluster) {
				register(t, c)
				leader, others := c.Leader(), c.Followers()
				for _, id := range others[1 : 1+othersDown] {
					must(t, c.Node(id).Close())
				}
				expired, start := c.Node(leader).Expired(), time.Now()
				must(t, c.Node(leader).Close())
				synctest.Wait()
				if !c.Node(others[0]).IsLeader() && !c.Node(others[1]).IsLeader() {
					t.Error("no other node leads")
				}
				if took := time.Since(start); took > electionTimeout/2 {
					t.Errorf("Close took %v", took)
				}
				if exists(t, c.Node(others[0]), ephemeral(leader)) || isClosed(expired) {
					t.Error("the session lives on, or has been reported as expired")
				}
			})
		})
	}
}

func TestCloseWithoutMajorityIsBounded(t *testing.T) {
	simulate(t, 3, func(t *testing.T, c *quorumtest.Cluster) {
		leader := c.Leader()
		c.Network.Isolate(quorumtest.Address(leader))
		start := time.Now()
		must(t, c.Node(leader).Close())
		if took := time.Since(start); took > 4*electionTimeout {
			t.Errorf("Close took %v", took)
		}
	})
}
