package node_test

import (
	"errors"
	"os"
	"slices"
	"strings"
	"testing"

	"gregor/broker/internal/quorum/quorumtest"
	"gregor/broker/internal/quorum/rpc"
	"gregor/broker/internal/quorum/store"
	"gregor/internal/testkit/waittest"
)

// fork commits /acknowledged on two nodes, and then has the third elect a leader with an old copy of one of them.
// It returns the node that has the entry, which is cut off but still runs. Package formation would not let the
// copy vote.
func fork(t *testing.T, c *quorumtest.Cluster, elections int) (witness int32) {
	const restored, away = 1, 3
	witness = 2
	c.Kill(away)
	c.Kill(restored)
	backup := t.TempDir()
	must(t, os.CopyFS(backup, os.DirFS(c.Dir(restored))))
	for range elections {
		c.Kill(witness)
		c.Restart(restored)
		c.Restart(witness)
		c.AwaitReady(restored, witness)
	}
	create(t, c.Node(witness), "/acknowledged")
	pass(electionTimeout)
	c.Network.Isolate(quorumtest.Address(witness))
	c.Kill(restored)
	pass(4 * electionTimeout) // the witness may have to step down
	must(t, os.RemoveAll(c.Dir(restored)))
	must(t, os.CopyFS(c.Dir(restored), os.DirFS(backup)))
	c.Restart(restored)
	c.Restart(away)
	c.AwaitReady(restored, away)
	return witness
}

func TestCommittedEntriesAreNeverGivenUp(t *testing.T) {
	type scene struct {
		elections, laterElections int // on the side of the witness, and on the other; with the same number, terms repeat
		restart, snapshot         bool
	}
	for name, s := range map[string]scene{
		"same term":                      {elections: 1},
		"same term, after a kill":        {elections: 1, restart: true},
		"same term, snapshot":            {elections: 1, restart: true, snapshot: true},
		"leader has an earlier term":     {elections: 3},
		"leader has a later term":        {elections: 1, laterElections: 2},
		"later term, kill, and snapshot": {elections: 1, laterElections: 2, restart: true, snapshot: true},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, 3, func(t *testing.T, c *quorumtest.Cluster) {
				witness := fork(t, c, s.elections)
				if s.snapshot {
					outgrowLog(t, c.Node(1), "/other")
				}
				for range s.laterElections {
					c.Kill(3)
					c.Restart(1)
					c.Restart(3)
					c.AwaitReady(1, 3)
				}
				if s.restart {
					c.Restart(witness)
				}
				c.Network.Heal()
				n := c.Node(witness)
				waittest.For(t, func() bool { return n.Err() != nil })
				if err := n.Err(); !errors.Is(err, rpc.ErrDiverged) || !strings.Contains(err.Error(), "gregor cluster recover") {
					t.Errorf("the witness has stopped with %v", err)
				}
				create(t, c.Node(1), "/goes-on")
				if p := c.Node(c.Leader()).Status().Servers[witness-1]; p.Diverged == nil {
					t.Errorf("the leader knows only %+v", p)
				}
				c.Kill(witness)
				kept, err := store.ReadOffline(c.Dir(witness))
				must(t, err)
				_, _, err = kept.Machine.Get(t.Context(), "/acknowledged")
				must(t, err)
			}, frequentSnapshots)
		})
	}
}

func TestHistoryTravelsWithASnapshotAndSurvivesARestart(t *testing.T) {
	simulate(t, 3, func(t *testing.T, c *quorumtest.Cluster) {
		c.Restart(c.Leader())
		c.AwaitReady(c.IDs()...)
		leader := c.Node(c.Leader())
		outgrowLog(t, leader, "/n")
		id := c.Add()
		create(t, c.Node(id), "/committed")
		committed := c.Node(id).History().Committed
		pass(electionTimeout)
		c.Kill(id)
		stored, err := store.ReadOffline(c.Dir(id))
		must(t, err)
		got, want := stored.Summary, leader.History().Leaderships
		if len(want) < 3 || !slices.Equal(got.Leaderships, want) || got.Committed+1 < committed {
			t.Errorf("the node has stored %+v, want the leaderships %+v and the commit index %d", got, want, committed)
		}
	}, frequentSnapshots)
}
