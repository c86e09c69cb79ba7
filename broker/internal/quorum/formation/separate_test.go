//go:build linux && !race

// See moved_test.go for the race detector.

package formation

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"gregor/broker/internal/core/metatree"
	"gregor/broker/internal/quorum/quorumtest"
	"gregor/broker/internal/quorum/rpc"
	"gregor/internal/meta"
	"gregor/internal/testkit/waittest"
)

// copyAll stops the machines, and returns copies whose addresses end in 2. give is restore or rollBack.
func (c *testCluster) copyAll(give func(*machine, string)) (copies []*machine) {
	originals := slices.Clone(c.machines)
	for _, m := range originals {
		m.kill()
	}
	for _, m := range originals {
		twin := c.add(m.Address+"2", "a2,b2,c2")
		twin.Nodes = slices.Compact(slices.Sorted(slices.Values(append(twin.Nodes, twin.Address))))
		twin.Separating = func(ctx context.Context, tree meta.Tree) error { return metatree.Ensure(ctx, tree, "/separated", nil) }
		give(twin, m.copyDir())
		copies = append(copies, twin)
	}
	return copies
}

// forbidCrossing fails the test if an original and a copy exchange any other kind of message.
func (c *testCluster) forbidCrossing(allowed ...rpc.Kind) {
	c.network.Intercept(func(from, to string, m rpc.Message) quorumtest.Fate {
		if len(from) != len(to) && !slices.Contains(allowed, m.Kind) {
			c.t.Errorf("%s sends a message of kind %d to %s", from, m.Kind, to)
		}
		return quorumtest.Fate{}
	})
}

func TestCopiedClusterNeverCallsItsOriginal(t *testing.T) {
	inRunningCluster(t, func(t *testing.T, c *testCluster) {
		d := c.add("d", "a,b,c,d")
		up(d)
		must(t, d.member.Node.Multi(t.Context(), meta.CreateOp("/registration", nil, meta.Ephemeral)))
		copies := c.copyAll((*machine).restore)
		voters, observer := copies[:3], copies[3]
		c.forbidCrossing()
		voters[0].launch()
		voters[1].launch().expectWaiting("until all voters answer: start node 3 (last at c)")
		up(c.a, c.b, c.c, d)
		voters[2].launch()
		for _, m := range voters {
			if m.awaitReady(); m.has("/registration") || !m.has("/separated") {
				t.Errorf("%s serves with the metadata of the original", m.Address)
			}
		}
		c.expectVoters(voters...)
		if got := voters[0].member.Node.Servers()[3].Address; got != "node4.unknown.invalid:0" {
			t.Errorf("the absent observer is recorded at %s", got)
		}
		for _, m := range voters {
			m.kill()
		}
		up(voters[0], voters[1], observer)
		observer.write("/copy")
		if d.write("/original"); d.has("/copy") || d.has("/separated") {
			t.Error("the original has changes of the copy")
		}
	})
}

func TestClonedVolumesSeparateFromTheirOriginal(t *testing.T) {
	for name, silent := range map[string]bool{"that runs": false, "that is silent": true} {
		t.Run(name, func(t *testing.T) {
			inRunningCluster(t, func(t *testing.T, c *testCluster) {
				copies := c.copyAll((*machine).rollBack)
				c.forbidCrossing(rpc.Hello)
				up(c.a, c.b, c.c)
				for _, address := range c.a.Nodes {
					if silent {
						c.network.Isolate(address)
					}
				}
				up(copies...)
				c.network.Heal()
				c.expectVoters(copies...)
				if c.a.write("/original"); !copies[0].has("/separated") {
					t.Error("the copy keeps what belongs to the original")
				}
			})
		})
	}
}

func TestSeparationSurvivesAPowerCut(t *testing.T) {
	for _, messages := range []int32{12, 28, 48} {
		t.Run(fmt.Sprint("after ", messages, " appends"), func(t *testing.T) {
			inRunningCluster(t, func(t *testing.T, c *testCluster) {
				copies := c.copyAll((*machine).restore)
				var sent atomic.Int32
				c.network.Intercept(func(_, _ string, m rpc.Message) quorumtest.Fate {
					return quorumtest.Fate{LoseRequest: m.Kind == rpc.AppendEntries && sent.Add(1) > messages}
				})
				for _, m := range copies {
					m.launch()
				}
				waittest.For(c.t, func() bool { return sent.Load() > messages })
				for _, m := range copies {
					m.kill()
				}
				c.forbidCrossing()
				up(copies...)
				if c.expectVoters(copies...); !copies[0].has("/separated") {
					t.Error("the copy keeps what belongs to the original")
				}
			})
		})
	}
}

func TestMajorityIsCopiedToNewAddresses(t *testing.T) {
	inRunningCluster(t, func(t *testing.T, c *testCluster) {
		copies := c.copyAll((*machine).restore)[:2]
		for _, m := range copies {
			m.Nodes = []string{"a2", "b2", "c"}
		}
		up(copies[0], copies[1], c.c)
		if c.expectVoters(copies[0], copies[1], c.c); c.c.has("/separated") {
			t.Error("the cluster takes itself for a copy")
		}
		c.a.launch()
		c.b.launch().expectRefusal("in use by the running node at b2")
		c.a.expectRefusal("in use by the running node at a2")
	})
}

func TestSwappedDisks(t *testing.T) {
	for _, test := range []struct {
		disks  int
		copied bool
	}{{2, false}, {3, false}, {2, true}, {3, true}} {
		t.Run(fmt.Sprintf("%+v", test), func(t *testing.T) {
			inRunningCluster(t, func(t *testing.T, c *testCluster) {
				c.expectVoters(c.machines...) // a node that keeps running may otherwise not have applied the write yet
				swapped := c.machines[:test.disks]
				var dirs []string
				for _, m := range swapped {
					if m.kill(); test.copied {
						m.restore(m.copyDir())
					}
					dirs = append(dirs, m.MetadataDir)
				}
				for i, m := range swapped {
					m.use(dirs[(i+1)%len(dirs)])
				}
				c.a.NodeID = 1
				c.a.launch().expectRefusal("correct node.id or log.dirs, or return the disk to node 2; keep its data")
				c.a.NodeID = 2
				if c.a.launch(); test.copied {
					c.a.expectWaiting("start node 1 (last at a)")
				}
				began := time.Now()
				up(swapped[1:]...)
				if c.expectEverywhere("/kept"); time.Since(began) > 30*time.Second {
					t.Errorf("the start has taken %v", time.Since(began))
				}
			})
		})
	}
}
