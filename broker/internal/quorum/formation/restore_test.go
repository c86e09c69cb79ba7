//go:build linux

package formation

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"gregor/broker/internal/quorum/quorumtest"
	"gregor/broker/internal/quorum/recovery"
	"gregor/broker/internal/quorum/store"
	"gregor/internal/meta"
	"gregor/internal/testkit/seedtest"
)

// restore gives the machine a backup, and skips the test if the file system cannot tell that from the original.
func (m *machine) restore(backup string) {
	m.kill()
	m.use(backup)
	if _, err := os.Stat(filepath.Join(backup, store.DirName, "original")); err != nil {
		m.cluster.t.Skip("the file system does not record when a file was created")
	}
}

// rollBack is like restore for the snapshot of a block device, which no node can notice.
func (m *machine) rollBack(backup string) {
	m.kill()
	m.use(backup)
	if err := store.MarkOriginal(backup); err != nil {
		m.cluster.t.Fatal(err)
	}
}

// commitOnTwo commits /later on a and b alone, stops all machines, and returns an earlier copy of a.
func commitOnTwo(c *testCluster) (backup string) {
	c.c.kill()
	backup = c.a.backUp()
	up(c.a)
	c.b.write("/later")
	pass(time.Second)
	c.a.kill()
	c.b.kill()
	return backup
}

func (c *testCluster) expectEverywhere(path string) {
	c.t.Helper()
	for _, m := range c.machines {
		if m.awaitReady(); !m.has(path) {
			c.t.Errorf("%s lacks %s", m.Address, path)
		}
	}
	c.expectVoters(c.machines...)
}

func TestRestoredNodeElectsNoLeaderThatLacksEntries(t *testing.T) {
	inRunningCluster(t, func(t *testing.T, c *testCluster) {
		c.a.restore(commitOnTwo(c))
		c.c.launch()
		c.a.launch().expectWaiting("does not vote until all voters answer: start node 2 at b")
		c.b.launch()
		c.expectEverywhere("/later")
	})
}

func TestTwoRestoredNodesDoNotOutvoteTheThird(t *testing.T) {
	inRunningCluster(t, func(t *testing.T, c *testCluster) {
		c.a.restore(commitOnTwo(c))
		c.c.restore(c.c.backUp())
		c.a.launch()
		c.c.launch().expectWaiting("start node 2 at b")
		c.network.Cut("b", "") // it answers, but cannot stand for election
		c.b.launch()
		c.a.expectWaiting("has no leader")
		c.network.Heal()
		c.expectEverywhere("/later")
	})
}

func TestWholeClusterIsRestored(t *testing.T) {
	inRunningCluster(t, func(t *testing.T, c *testCluster) {
		for _, m := range c.machines {
			m.restore(m.backUp())
		}
		up(c.machines...)
		c.expectEverywhere("/kept")

		// They are no longer copies, so a majority is enough.
		for _, m := range c.machines {
			m.kill()
		}
		up(c.a, c.b)
	})
}

func TestMovedDirectoryVotesOnceItIsMarkedAsTheOriginal(t *testing.T) {
	inRunningCluster(t, func(t *testing.T, c *testCluster) {
		c.c.kill()
		c.a.restore(c.a.backUp())
		c.a.launch().expectWaiting("run gregor repair")
		c.a.kill()
		if err := store.MarkOriginal(c.a.MetadataDir); err != nil {
			t.Fatal(err)
		}
		up(c.a)
	})
}

func TestTornCopyJoinsAsANewMember(t *testing.T) {
	inRunningCluster(t, func(t *testing.T, c *testCluster) {
		backup := c.a.backUp()
		if err := os.RemoveAll(filepath.Join(backup, store.DirName, "snapshots")); err != nil {
			t.Fatal(err)
		}
		c.b.kill()
		c.a.restore(backup)
		c.a.launch().expectWaiting("damaged copy")
		c.b.launch()
		c.expectEverywhere("/kept")
	})
}

func TestNodeWithEntriesThatTheLeaderLacksWaitsForARecovery(t *testing.T) {
	for name, keepsWitness := range map[string]bool{"of itself": true, "of another node": false} {
		t.Run(name, func(t *testing.T) {
			inRunningCluster(t, func(t *testing.T, c *testCluster) {
				c.a.rollBack(commitOnTwo(c))
				up(c.a, c.c)
				c.a.write("/other")
				c.b.launch().expectWaiting("gregor cluster recover")
				for _, m := range []*machine{c.a, c.c} {
					if got := m.member.Diverged(); len(got) != 1 || !strings.HasPrefix(got[0], "node 2 reports") {
						t.Errorf("%s reports %q", m.Address, got)
					}
				}
				for _, m := range c.machines {
					m.kill()
				}
				survivor, want := c.a, "/other"
				if keepsWitness {
					survivor, want = c.b, "/later"
				}
				plan, err := recovery.Prepare(t.Context(), recovery.Disk{FS: survivor.FS, MetadataDir: survivor.MetadataDir})
				if err == nil {
					_, err = plan.Execute()
				}
				if err != nil {
					t.Fatal(err)
				}
				up(survivor)
				up(slices.DeleteFunc(slices.Clone(c.machines), func(m *machine) bool { return m == survivor })...)
				c.expectEverywhere(want)
			})
		})
	}
}

// TestRestoresLoseNothing restores one node at a time from any earlier copy of it, while others lag, stop and start in
// any order. A seed fixes the faults, but not raft's timers or the order of goroutines.
func TestRestoresLoseNothing(t *testing.T) {
	t.Parallel()
	for seed := range seedtest.RangeShort(t, 3, 1) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			inRunningCluster(t, func(t *testing.T, c *testCluster) {
				s := restoreSimulation{testCluster: c, random: rand.New(rand.NewPCG(seed, 0)), backups: map[*machine][]string{}}
				for range 4 {
					s.round()
				}
				if len(s.acknowledged) < 4 {
					t.Errorf("only %d writes were acknowledged", len(s.acknowledged))
				}
			})
		})
	}
}

type restoreSimulation struct {
	*testCluster
	random       *rand.Rand
	backups      map[*machine][]string
	writes       int
	acknowledged []string
}

func (s *restoreSimulation) shuffled() (machines []*machine) {
	for _, i := range s.random.Perm(len(s.machines)) {
		machines = append(machines, s.machines[i])
	}
	return machines
}

func (s *restoreSimulation) pause() {
	pass(time.Duration(s.random.IntN(3000)) * time.Millisecond)
}

func (s *restoreSimulation) writeAt(m *machine) {
	s.writes++
	path := fmt.Sprint("/write", s.writes)
	if m.member.Node.Multi(context.Background(), meta.CreateOp(path, nil, meta.Persistent)) == nil {
		s.acknowledged = append(s.acknowledged, path)
	}
}

func (s *restoreSimulation) round() {
	order := s.shuffled()
	victim, witness, third := order[0], order[1], order[2]
	s.backups[victim] = append(s.backups[victim], victim.copyDir())
	s.writeAt(witness)
	s.network.SetFaults(quorumtest.Faults{MaxDelay: 20 * time.Millisecond, LoseResponses: 0.02})
	if s.random.IntN(3) > 0 {
		third.kill()
	}
	s.pause()
	s.writeAt(victim)
	s.writeAt(witness)
	if s.random.IntN(3) > 0 {
		witness.kill()
	}
	victim.kill()
	victim.use(s.backups[victim][s.random.IntN(len(s.backups[victim]))])
	victim.restore(victim.copyDir())
	for _, m := range s.shuffled() {
		if m.started == nil {
			m.launch()
			s.pause()
		}
	}
	s.expectEverywhere("/kept")
	s.network.SetFaults(quorumtest.Faults{})
	for _, m := range s.machines {
		m.write(fmt.Sprint("/synced-", m.Address, s.writes))
		for _, path := range s.acknowledged {
			if !m.has(path) {
				s.t.Fatalf("%s has lost %s", m.Address, path)
			}
		}
	}
}
