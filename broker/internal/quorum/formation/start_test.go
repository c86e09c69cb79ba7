package formation

import (
	"errors"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/metatree"
	"gregor/broker/internal/quorum/quorumtest"
	"gregor/broker/internal/quorum/roster"
	"gregor/broker/internal/quorum/rpc"
	"gregor/broker/internal/quorum/store"
	"gregor/broker/internal/storage/metamove"
	"gregor/internal/meta"
	"gregor/internal/testkit/waittest"
	"gregor/log/logdir"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// runAsSingleBroker leaves what a single broker with node id 0 leaves.
func (m *machine) runAsSingleBroker(cluster string) {
	t := m.cluster.t
	must(t, logdir.WriteIdentity(m.FS, m.MetadataDir, logdir.Identity{ClusterID: cluster}, time.Now()))
	tree, err := meta.OpenLocal(m.metadataFile())
	must(t, err)
	_, err = controller.Open(t.Context(), tree, controller.Config{ClusterID: cluster})
	must(t, errors.Join(err, metatree.Ensure(t.Context(), tree, "/kept", nil), tree.Close()))
}

func TestEmptyNodesFormAClusterAtOnce(t *testing.T) {
	inCluster(t, func(t *testing.T, c *testCluster) {
		began := time.Now()
		up(c.a, c.b, c.c)
		if took := time.Since(began); took > 200*time.Millisecond {
			t.Errorf("the nodes spent %v waiting for timers", took)
		}
		for i, m := range c.machines {
			cluster, err := clusterID(t.Context(), m.member.Node)
			if m.self().Node != int32(i+1) || cluster != c.a.member.Identity.Quorum.Cluster || len(m.member.Node.Servers()) != 3 {
				t.Errorf("%s is %v in cluster %q with %v: %v", m.Address, m.self(), cluster, m.member.Node.Servers(), err)
			}
		}
	})
}

func TestClusterFormsOnALossyNetwork(t *testing.T) {
	inCluster(t, func(t *testing.T, c *testCluster) {
		c.network.SetFaults(quorumtest.Faults{LoseRequests: 0.03, LoseResponses: 0.03, MaxDelay: 20 * time.Millisecond})
		up(c.a, c.b, c.c)
		c.a.write("/kept")
		c.expectVoters(c.a, c.b, c.c)
	})
}

func TestNodesWaitForAllAndResumeWithAMajority(t *testing.T) {
	inCluster(t, func(t *testing.T, c *testCluster) {
		c.a.launch()
		c.b.launch().expectWaiting("no answer from c")
		up(c.c)
		c.a.awaitReady()
		c.a.write("/kept")
		for _, m := range c.machines {
			m.kill()
		}
		c.c.launch().expectWaiting("node 1 at a, node 2 at b")
		c.b.Nodes = []string{"b"}
		if up(c.b); !c.b.has("/kept") {
			t.Error("the write is lost")
		}
	})
}

func TestSilentLeaderDoesNotDelayTheMemberThatMakesAMajority(t *testing.T) {
	inRunningCluster(t, func(t *testing.T, c *testCluster) {
		c.b.kill()
		c.network.Isolate("a")
		began := time.Now()
		if up(c.b); time.Since(began) > 4*time.Second {
			t.Errorf("the start has taken %v", time.Since(began))
		}
	})
}

func TestMemberSaysThatTheLeaderCannotReachIt(t *testing.T) {
	inRunningCluster(t, func(t *testing.T, c *testCluster) {
		c.b.kill()
		c.network.Cut("", "b")
		c.b.launch().expectWaiting("the leader at a does not reach this node at b")
	})
}

func TestSingleBrokerFoundsTheCluster(t *testing.T) {
	inCluster(t, func(t *testing.T, c *testCluster) {
		c.b.runAsSingleBroker("single")
		up(c.a, c.b, c.c)
		c.expectVoters(c.a, c.b, c.c)
		if q := c.a.member.Identity.Quorum; q.Cluster != "single" || c.b.self().Node != 0 || c.a.has(metamove.MovedPath) {
			t.Errorf("b is %v in %+v", c.b.self(), q)
		}

		// Without its quorum directory, it must not start a second cluster from the old metadata.
		c.a.wipe()
		c.c.wipe()
		c.b.kill()
		must(t, store.Remove(c.b.MetadataDir))
		c.a.launch()
		c.c.launch()
		c.b.launch().expectRefusal("the metadata was moved to the built-in quorum of --cluster a,b,c")
	})
}

func TestFoundingThatWasInterruptedMarksTheMetadataAtTheNextStart(t *testing.T) {
	inCluster(t, func(t *testing.T, c *testCluster) {
		c.a.runAsSingleBroker("single")
		seed, err := c.a.seed(t.Context())
		must(t, err)
		id := store.Identity{Quorum: rpc.Quorum{Cluster: "single", Generation: 1, Founder: "d"}, Self: rpc.Member{Directory: "d"}}
		must(t, store.CreateFounder(c.a.MetadataDir, id, "a", seed))
		up(c.a, c.b, c.c)
		c.expectVoters(c.a, c.b, c.c)
		must(t, c.a.withEmbedded(func(tree meta.Tree) error {
			_, _, err := tree.Get(t.Context(), metamove.MovedPath)
			return err
		}))
	})
}

func TestTwoSingleBrokersBothRefuse(t *testing.T) {
	inCluster(t, func(t *testing.T, c *testCluster) {
		c.a.runAsSingleBroker("one")
		c.b.runAsSingleBroker("two")
		c.a.launch()
		c.c.launch().expectWaiting("no answer from b")
		c.b.launch().expectRefusal("can start from only one")
		c.a.expectRefusal("can start from only one")
		c.a.NodeID = 5
		c.a.launch().expectRefusal("belongs to node 0, but node.id says 5")
	})
}

func TestWipedNodeReplacesItsMember(t *testing.T) {
	inRunningCluster(t, func(t *testing.T, c *testCluster) {
		for _, m := range c.machines {
			old := m.self()
			m.wipe()
			if up(m); m.self().Node != old.Node || m.self() == old {
				t.Errorf("%v has returned as %v", old, m.self())
			}
			c.expectVoters(c.a, c.b, c.c)
		}
	})
}

func TestJoinerThatCrashesBeforeItHearsItsID(t *testing.T) {
	inRunningCluster(t, func(t *testing.T, c *testCluster) {
		var lose atomic.Bool
		lose.Store(true)
		c.network.Intercept(func(_, _ string, m rpc.Message) quorumtest.Fate {
			return quorumtest.Fate{LoseResponse: m.Kind == rpc.Join && lose.Load()}
		})
		d := c.add("d", "a,b,c,d").launch()
		waittest.For(c.t, func() bool { return len(c.a.member.Node.Servers()) == 4 })
		d.kill()
		d.launch()
		pass(time.Second)
		lose.Store(false)
		if d.awaitReady(); d.self().Node != 4 || len(d.member.Node.Servers()) != 4 {
			t.Errorf("d is %v among %v", d.self(), d.member.Node.Servers())
		}
	})
}

func TestTwoWipedNodesWaitForARecovery(t *testing.T) {
	inRunningCluster(t, func(t *testing.T, c *testCluster) {
		c.b.wipe()
		c.c.wipe()
		c.b.launch()
		c.c.launch().expectWaiting("gregor cluster recover")
		c.a.recover()
		up(c.a)
		c.b.awaitReady()
		c.c.awaitReady()
		c.expectVoters(c.a, c.b, c.c)
		if c.b.self().Node != 2 || c.c.self().Node != 3 {
			t.Errorf("they have returned as %v and %v", c.b.self(), c.c.self())
		}
	})
}

func TestWipedNodesWaitForAMemberThatTheyDoNotList(t *testing.T) {
	inRunningCluster(t, func(t *testing.T, c *testCluster) {
		up(c.add("d", "a,b,c,d"))
		for _, m := range []*machine{c.a, c.b, c.c} {
			m.wipe()
		}
		c.a.launch().expectWaiting("still has its own (d)")
		c.b.launch()
		c.c.launch()
		c.b.expectWaiting("still has its own (d)")
	})
}

func (m *machine) recover() {
	m.kill()
	old, err := store.ReadOffline(m.MetadataDir)
	must(m.cluster.t, err)
	id := old.Identity
	id.Self.Directory = newID()
	id.Quorum.Generation, id.Quorum.Founder = id.Quorum.Generation+1, id.Self.Directory
	_, err = store.Recover(m.MetadataDir, id, m.Address, old.Machine)
	must(m.cluster.t, err)
}

func TestOldMajorityStopsAfterARecoveryAndJoinsAgain(t *testing.T) {
	inRunningCluster(t, func(t *testing.T, c *testCluster) {
		c.a.recover()
		up(c.a)
		leader, follower := c.b, c.c
		waittest.For(c.t, func() bool {
			leader, follower = follower, leader
			return leader.member.Node.IsLeader() || len(leader.member.Failed()) > 0
		})
		leader.expectFailure("start this node again")
		follower.expectFailure("start this node again")
		up(c.b, c.c)
		c.expectVoters(c.a, c.b, c.c)
	})
}

func TestCopiedDirectoryRunsOnlyOnce(t *testing.T) {
	inRunningCluster(t, func(t *testing.T, c *testCluster) {
		d := c.add("d", "a,c,d")
		d.use(c.b.backUp())
		up(c.b)
		d.launch().expectRefusal("a copy of that node's")

		// Once the original has stopped, the copy is a node that has moved.
		c.b.kill()
		up(d)
		c.expectVoters(c.a, d, c.c)
		c.b.launch().expectRefusal("node id 2 is in use by the running node at d")
	})
}

func TestRestoredNodeJoinsAsANewMember(t *testing.T) {
	inRunningCluster(t, func(t *testing.T, c *testCluster) {
		old, backup := c.b.self(), c.b.backUp()
		if up(c.b); c.b.self() != old {
			t.Fatalf("a restart has made %v of %v", c.b.self(), old)
		}
		c.b.write("/later")
		c.b.kill()
		c.b.use(backup)
		if up(c.b); c.b.self() == old || !c.b.has("/later") {
			t.Errorf("the restored node is %v", c.b.self())
		}
		c.expectVoters(c.a, c.b, c.c)
	})
}

func TestNodeIDMovesToAnotherMachineOnlyWhenItsNodeIsGone(t *testing.T) {
	inRunningCluster(t, func(t *testing.T, c *testCluster) {
		d := c.add("d", "a,b,d")
		for _, d.NodeID = range []int32{1, 3} {
			d.launch().expectRefusal("is in use by the running node")
		}
		c.network.Isolate("c")
		up(d)
		c.expectVoters(c.a, c.b, d)
		c.network.Heal()
		c.c.expectFailure("has been replaced")
		c.c.launch().expectRefusal("node id 3 is in use by the running node at d")

		c.b.wipe()
		c.b.NodeID = 9
		c.b.launch().expectRefusal("b is the address of node 2, and this is node 9")
	})
}

func TestRemovedNodeStopsAndStaysOut(t *testing.T) {
	inRunningCluster(t, func(t *testing.T, c *testCluster) {
		d := c.add("d", "a,b,c,d")
		up(d)
		c.expectVoters(c.a, c.b, c.c)
		if err := d.member.Roster.Remove(t.Context(), 8); !errors.Is(err, roster.ErrNoMember) {
			t.Errorf("removing an unknown node: %v", err)
		}
		topic := meta.TopicNode{Replicas: meta.Replicas{0: {2}}}
		must(t, metatree.Ensure(t.Context(), d.member.Node, meta.TopicPath("t"), topic.Encode()))
		if err := d.member.Roster.Remove(t.Context(), 2); !errors.Is(err, rpc.ErrRejected) {
			t.Errorf("removing a node with a replica: %v", err)
		}

		must(t, d.member.Roster.Remove(t.Context(), 1)) // the leader
		c.a.expectFailure("node 1 was removed")
		c.expectVoters(c.b, c.c, d)
		c.a.launch().expectRefusal("node 1 was removed")
		c.a.wipe()
		up(c.a)
		status, err := c.a.member.Roster.Describe(t.Context())
		if err != nil || status.Leader < 0 || len(status.Members) != 4 || status.Members[3].Node != 5 || !status.Members[3].Healthy {
			t.Errorf("got %+v, %v", status, err)
		}
	})
}

func TestRemovalOutlastsASlowLeader(t *testing.T) {
	inRunningCluster(t, func(t *testing.T, c *testCluster) {
		c.c.kill()
		recovers := time.Now().Add(6 * time.Second)
		c.network.Intercept(func(_, _ string, m rpc.Message) quorumtest.Fate {
			return quorumtest.Fate{LoseResponse: m.Kind == rpc.Remove && time.Now().Before(recovers)}
		})
		must(t, c.b.member.Roster.Remove(t.Context(), 3))
		c.expectVoters(c.a, c.b)
	})
}

func TestNonvoterTakesTheVoteOfANodeThatStaysAway(t *testing.T) {
	if testing.Short() {
		t.Skip("simulates five minutes of heartbeats")
	}
	inRunningCluster(t, func(t *testing.T, c *testCluster) {
		d := c.add("d", "a,b,c,d")
		up(d)
		c.c.kill()
		pass(4 * time.Minute)
		if slices.Contains(c.a.member.Node.Servers(), rpc.Server{Member: d.self(), Address: d.Address, Voter: true}) {
			t.Error("the vote has moved within four minutes")
		}
		c.expectVoters(c.a, c.b, d)
	})
}

func TestVoterSupportsACandidateWhosePromotionItHasMissed(t *testing.T) {
	inRunningCluster(t, func(t *testing.T, c *testCluster) {
		c.b.kill()
		d, e := c.add("d", "a,b,c,d"), c.add("e", "a,b,c,d,e")
		up(d, e)
		waittest.For(c.t, func() bool { return len(d.member.Node.Voters()) == 5 })
		e.write("/later")
		c.a.kill()
		c.c.kill()
		if up(c.b); !c.b.has("/later") {
			t.Error("the write is lost")
		}
	})
}
