package integration_test

import (
	"sync"
	"testing"
	"time"

	"gregor/broker/internal/testkit/brokertest"
	"gregor/internal/testkit/waittest"
	"gregor/log/logdir"
)

// withUncleanElections runs a test with three nodes on each kind of metadata.
func withUncleanElections(t *testing.T, minISR string, replicas []int32, test func(testing.TB, testCluster)) {
	settings := []string{"unclean.leader.election.enable", "true", "min.insync.replicas", minISR}
	brokertest.Subtest(t, "quorum", func(t testing.TB) {
		test(t, testCluster{brokertest.StartCluster(t, 3, settings...)}.withTopic(replicas))
	})
	brokertest.Subtest(t, "ZooKeeper", func(t testing.TB) { test(t, startOnZooKeeper(t, 3, replicas, settings...)) })
}

// startSlowly starts a node that calls pause when it opens its logs. The result waits for the end of the start.
func (c testCluster) startSlowly(id int32, pause func()) (finish func()) {
	b := c.New(id)
	brokertest.Replace(b, func(dirs *logdir.Set) *logdir.Set {
		pause()
		return dirs
	})
	started := make(chan error, 1)
	go func() { started <- b.Start(c.T.Context()) }()
	return func() {
		brokertest.Must(c.T, <-started)
		c.Brokers[id] = b
	}
}

func (c testCluster) wantNoUncleanElection() {
	c.T.Helper()
	if state := c.State("a", 0); state.UncleanEpoch == nil || *state.UncleanEpoch != 0 {
		c.T.Fatalf("there was an unclean election: %s", state.Encode())
	}
}

func TestUncleanElectionWaitsForMembersThatOpenTheirLogs(t *testing.T) {
	withUncleanElections(t, "2", []int32{1, 2, 0}, func(t testing.TB, c testCluster) {
		c.Brokers[0].Stop()
		c.WaitForISR("a", 0, 1, 2)
		c.produce("second")
		c.StopAll()

		opened := make(chan struct{})
		resume := sync.OnceFunc(func() { close(opened) })
		defer resume()
		finishes := []func(){c.startSlowly(1, func() { <-opened }), c.startSlowly(2, func() { <-opened })}
		c.Start(0)
		waittest.Until(t, func() error { return waittest.Equal(c.State("a", 0).Leader, -1) })
		resume()
		for _, finish := range finishes {
			finish()
		}
		leader := c.WaitForISR("a", 0, 0, 1, 2)
		c.wantNoUncleanElection()
		c.waitForLeader(leader.NodeID(), "first", "second")
	})
}

func TestCrashedMemberIsElectedCleanlyAlthoughUncleanElectionsAreAllowed(t *testing.T) {
	withUncleanElections(t, "2", []int32{1, 2}, func(t testing.TB, c testCluster) {
		for _, b := range c.Brokers {
			b.Kill()
		}
		c.Start(0, 1)
		c.WaitForISR("a", 0, 1)
		c.wantNoUncleanElection()
	})
}

func TestMemberThatHangsInItsStartDoesNotBlockAnUncleanElection(t *testing.T) {
	withUncleanElections(t, "1", []int32{1, 2}, func(t testing.TB, c testCluster) {
		c.Brokers[2].Stop()
		c.WaitForISR("a", 0, 1)
		c.Brokers[1].Stop()
		hangs, resume := make(chan struct{}), make(chan struct{})
		defer c.startSlowly(1, func() {
			close(hangs)
			<-resume
		})()
		defer close(resume)
		<-hangs
		began := time.Now()
		c.Start(2)
		c.waitForLeader(2, "first")
		if waited := time.Since(began); waited < 30*time.Second {
			t.Errorf("the election has waited only %v for a member that is starting", waited)
		}
		c.wantUncleanElections(1)
	})
}

func TestUncleanElectionDoesNotWaitLongForAMemberThatIsDown(t *testing.T) {
	const key, soon = "unclean.leader.election.enable", 15 * time.Second
	awaitElection := func(c testCluster) {
		began := time.Now()
		waittest.Until(c.T, func() error { return waittest.Equal(c.State("a", 0).Leader, 2) })
		if waited := time.Since(began); waited > soon {
			c.T.Errorf("the election has taken %v", waited)
		}
	}
	brokertest.Subtest(t, "the quorum shows that it is not starting", func(t testing.TB) {
		c := testCluster{brokertest.StartCluster(t, 3, key, "true", "min.insync.replicas", "1")}.withTopic([]int32{1, 2})
		c.Brokers[2].Stop()
		c.WaitForISR("a", 0, 1)
		c.Brokers[1].Kill()
		c.Start(2)
		awaitElection(c)
	})
	brokertest.Subtest(t, "no replica has just started on ZooKeeper", func(t testing.TB) {
		c := startOnZooKeeper(t, 3, []int32{1, 2}, "min.insync.replicas", "1")
		c.CreateTopic("earlier", []int32{1, 2}, key, "true")
		c.stop(2, 1)
		c.start(2)
		c.WaitForISR("earlier", 0, 2) // from then on, broker 2 has not just started
		c.Brokers[0].Dial().SetTopicConfig("a", key, "true")
		awaitElection(c)
	})
}
