package integration_test

import (
	"slices"
	"testing"

	"gregor/broker/internal/testkit/brokertest"
	"gregor/internal/meta"
	"gregor/internal/testkit/waittest"
)

// A restarted broker may have lost records, so nobody may hear that it leads under its old epoch.
func TestRestartedBrokerIsAnnouncedAfterItsElections(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		here, there := withNeighbour(t)
		here.Change(brokertest.UnreachableBroker(9), brokertest.ToolTopic("a", `"0":[9]`))
		here.Until("it is led", there.Shows("a", "9:0:0"))

		unlock := here.Replicas().Locks().Lock("a")
		here.Change(meta.DeleteOp(meta.BrokerPath(9), meta.AnyVersion), brokertest.UnreachableBroker(9),
			brokertest.UnreachableBroker(8))
		if err := here.HandleEvent(meta.BrokersPath); err != nil {
			t.Error(err)
		}
		unlock()
		waittest.For(t, func() bool { return there.Cluster().Snapshot().IsLive(8) })
		if there.Shows("a", "9:0:0")() {
			t.Error("the restarted broker leads under its old epoch")
		}
		here.Until("it leads under a new epoch", there.Shows("a", "9:2:0"))
	})
}

// After a power cut, the registration of a node that does not return outlasts the restart of the others.
func TestRestartedControllerDoesNotLeaveThePartitionToADeadLeader(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := brokertest.NewCluster(t, 1).OnZooKeeper().StartAll()
		brokertest.Must(t, c.ZooKeeper.Multi(t.Context(), brokertest.UnreachableBroker(9)))
		c.Brokers[0].Change(brokertest.ToolTopic("a", `"0":[9,0]`))
		waittest.For(t, func() bool { return c.Brokers[0].Topic("a") != nil })
		c.Brokers[0].Kill()

		c.Start(0)
		waittest.For(t, func() bool {
			state := c.State("a", 0)
			if !slices.Contains(state.ISR, 0) {
				t.Fatalf("the only running replica has left the ISR: %+v", state)
			}
			return state.Leader == 0
		})
		c.WaitForISR("a", 0, 0)
	})
}

// The leader may be running, and only cut off from the controller.
func TestFailedProbeAllowsNoUncleanElection(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := brokertest.NewCluster(t, 1, "unclean.leader.election.enable", "true").OnZooKeeper().StartAll()
		brokertest.Must(t, c.ZooKeeper.Multi(t.Context(), brokertest.UnreachableBroker(9)))
		c.Brokers[0].Change(brokertest.ToolTopic("a", `"0":[9,8,0]`))
		waittest.For(t, func() bool { return c.Brokers[0].Topic("a") != nil })
		c.Brokers[0].Kill()
		state := `{"controller_epoch":1,"leader":9,"version":1,"leader_epoch":1,"isr":[9,8]}`
		set := meta.SetOp("/brokers/topics/a/partitions/0/state", []byte(state), meta.AnyVersion)
		brokertest.Must(t, c.ZooKeeper.Multi(t.Context(), set))

		c.Start(0)
		// Broker 8 may still be recovering its log, so it must not be removed in favour of 9 either.
		waittest.For(t, func() bool { return c.State("a", 0).Leader != 9 })
		if state := c.State("a", 0); state.Leader == 0 || !slices.Contains(state.ISR, 8) {
			t.Fatalf("a replica that lacks records leads, or one that has them has left the ISR: %+v", state)
		}
		// Once its session has ended, the leader is known to be gone.
		brokertest.Must(t, c.ZooKeeper.Multi(t.Context(), meta.DeleteOp(meta.BrokerPath(9), meta.AnyVersion)))
		waittest.For(t, func() bool { return c.State("a", 0).Leader == 0 })
	})
}
