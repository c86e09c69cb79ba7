package integration_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/controlplane/activecontroller"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/config/systemtopic"
	"gregor/internal/meta"
	"gregor/internal/testkit/waittest"
	"gregor/log/logdir"
)

func TestPreferredElection(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startCluster(t, 3, []int32{1, 2, 0})
		c.elect(2, 0, kerr.ElectionNotNeeded)
		c.Brokers[1].Kill()
		c.waitForLeader(2, "first")
		c.elect(2, 0, kerr.PreferredLeaderNotAvailable)
		if got, want := c.active().Stats(), (activecontroller.Stats{Elections: 1, PreferredImbalance: 1}); got != want {
			t.Errorf("stats are %+v, want %+v", got, want)
		}
		c.produce("second")
		c.Start(1)
		c.WaitForISR("a", 0, 0, 1, 2)

		r := kmsg.NewPtrElectLeadersRequest()
		other := kafkatest.Do[*kmsg.ElectLeadersResponse](c.Brokers[2].Dial(), 0, r)
		kafkatest.WantCode(t, "all partitions, at another broker", other.Topics[0].Partitions[0].ErrorCode, nil)
		c.waitForLeader(1, "first", "second")
	})
}

func TestPreferredElectionByTool(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startOnZooKeeper(t, 2, []int32{0, 1})
		c.reassign(nil, 1, 0)
		c.waitForLeader(0, "first")
		wanted := []byte(`{"version":1,"partitions":[{"topic":"a","partition":0},{"topic":"unknown","partition":0}]}`)
		c.change(meta.CreateOp(meta.PreferredElectionPath, wanted, meta.Persistent))
		c.waitUntilGone(meta.PreferredElectionPath)
		if leader := c.State("a", 0).Leader; leader != 1 {
			t.Errorf("the node is gone, and broker %d leads", leader)
		}
	})
}

func TestAutomaticBalance(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startOnZooKeeper(t, 2, []int32{0, 1},
			"auto.leader.rebalance.enable", "true", "leader.imbalance.check.interval.seconds", "1")
		c.reassign(nil, 1, 0)
		c.waitForLeader(1, "first")
	})
}

func TestUncleanElection(t *testing.T) {
	const key = "unclean.leader.election.enable"
	for name, allow := range map[string]func(testCluster){
		"request": func(c testCluster) { c.elect(1, 1, nil) },
		"topic":   func(c testCluster) { c.Brokers[2].Dial().SetTopicConfig("a", key, "true") },
		"default": func(c testCluster) {
			c.Brokers[2].Dial().IncrementalAlter(kmsg.ConfigResourceTypeBroker, "", false, kafkatest.Set(key, "true"))
		},
	} {
		brokertest.Subtest(t, name, func(t testing.TB) {
			c := startOnZooKeeper(t, 3, []int32{1, 2})
			c.CreateTopic(systemtopic.Offsets, []int32{1, 2})
			c.elect(2, 1, kerr.ElectionNotNeeded)
			c.Brokers[2].Stop()
			c.WaitForISR(systemtopic.Offsets, 0, 1)
			c.WaitForISR("a", 0, 1)
			c.produce("lost")
			c.Brokers[1].Kill()
			waittest.Until(t, func() error { return waittest.Equal(c.active().Stats().OfflinePartitions, 2) })
			c.elect(2, 1, kerr.EligibleLeadersNotAvailable)
			c.Start(2)
			if state := c.State("a", 0); state.Leader != -1 {
				t.Fatalf("unasked, the state is %+v", state)
			}

			allow(c)
			c.waitForLeader(2, "first")
			c.wantUncleanElections(1)
			if state := c.State("a", 0); state.LeaderRecoveryState != 0 {
				t.Errorf("the leader serves and has not reported its recovery: %+v", state)
			}
			if state := c.State(systemtopic.Offsets, 0); state.Leader != -1 {
				t.Errorf("the state of the internal topic is %+v", state)
			}
			c.Start(1)
			c.WaitForISR("a", 0, 1, 2)
		})
	}
}

// The last member of the ISR has restarted between two readings of the brokers, so nothing needs to be lost.
func TestRestartIsNoReasonForUncleanElection(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b := brokertest.StartPaused(t, broker.Config{}, t.TempDir(), "unclean.leader.election.enable", "true")
		b.Change(brokertest.UnreachableBroker(7), brokertest.ToolTopic("a", `"0":[8,7]`))
		b.Until("it is led", func() bool { return b.Cluster().Snapshot().IsLive(7) && b.Shows("a", "7:0:0")() })
		b.Change(meta.DeleteOp(meta.BrokerPath(7), meta.AnyVersion), brokertest.UnreachableBroker(7),
			brokertest.UnreachableBroker(8))
		b.Until("it is led again", b.Shows("a", "7:2:0"))
	})
}

// A write that fails may take effect later, and the controller then finds nothing left to decide or to log.
func TestUncleanElectionWithUnknownOutcomeIsLogged(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		var logged kafkatest.LogBuffer
		b := brokertest.StartPaused(t, broker.Config{Logger: textLogger(&logged)}, t.TempDir(),
			"unclean.leader.election.enable", "true", "gregor.broker.heartbeat.timeout.ms", "0")
		b.Change(brokertest.UnreachableBroker(7), brokertest.ToolTopic("a", `"0":[8,7]`))
		b.Until("it is led", func() bool { return b.Cluster().Snapshot().IsLive(7) && b.Shows("a", "7:0:0")() })
		b.Change(meta.DeleteOp(meta.BrokerPath(7), meta.AnyVersion), brokertest.UnreachableBroker(8))
		b.Until("it has no leader", b.Shows("a", "-1:1:5"))
		b.Session.Intercept(func(c brokertest.Call) error {
			if c.Ops != nil {
				return context.DeadlineExceeded
			}
			return nil
		})
		b.Until("it is logged", func() bool { return strings.Contains(logged.String(), "unclean leader election may have") })

		b.Session.Intercept(nil)
		failed := time.Now()
		b.Until("the write is repeated", b.Shows("a", "8:2:0"))
		if waited := time.Since(failed); waited > 15*time.Second {
			t.Errorf("the election has waited for another %v", waited)
		}
	})
}

// A failure is one transaction and one line, however many partitions it concerns. A write in between is not lost.
func TestFailureIsOneBatch(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		var logged kafkatest.LogBuffer
		b := brokertest.StartPaused(t, broker.Config{Logger: textLogger(&logged)}, t.TempDir())
		b.Change(brokertest.UnreachableBroker(7), brokertest.UnreachableBroker(8), brokertest.UnreachableBroker(9))
		for _, name := range strings.Split("abcdefghijklmnopqrstuvwxyz", "") {
			b.Change(brokertest.ToolTopic(name, `"0":[7,8,9]`))
		}
		b.Until("all are led", b.Shows("z", "7:0:0"))

		writes := 0
		b.Session.Intercept(func(c brokertest.Call) error {
			if c.Ops == nil {
				return nil
			}
			if writes++; writes == 1 {
				without8 := meta.PartitionState{Leader: 7, LeaderEpoch: 1, ISR: []int32{7, 9}}
				b.Change(meta.SetOp(meta.PartitionStatePath("a", 0), without8.Encode(), 0))
			}
			return nil
		})
		b.Change(meta.DeleteOp(meta.BrokerPath(7), meta.AnyVersion))
		brokertest.Must(t, b.HandleEvent(meta.BrokersPath))
		if writes != 2 || !b.Shows("a", "9:2:0")() || !b.Shows("z", "8:1:0")() {
			t.Errorf("%d writes; a is %s", writes, b.Dial().TopicMetadata("a"))
		}
		want := `msg="partitions changed" reason="broker 7 is offline" partitions=26 "new leaders"=26`
		if text := logged.String(); !strings.Contains(text, want) || strings.Contains(text, `"partition changed"`) {
			t.Errorf("the log is\n%s", text)
		}
	})
}

func TestRequestTimesOutWithoutZooKeeper(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startOnZooKeeper(t, 2, []int32{0})
		c.Sessions[0].Intercept(func(brokertest.Call) error { return context.DeadlineExceeded })
		r := reassignRequest([]int32{1})
		r.TimeoutMillis = 1
		resp := kafkatest.Do[*kmsg.AlterPartitionAssignmentsResponse](c.admin(), 0, r)
		kafkatest.WantCode(t, "reassignment", resp.Topics[0].Partitions[0].ErrorCode, kerr.RequestTimedOut)
		c.Sessions[0].Intercept(nil)
		c.reassign(kerr.NoReassignmentInProgress)
	})
}

// The leader cannot be asked to have its acknowledged records replicated, so a planned move could lose them.
func TestUnpreparedLeaderStays(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startOnZooKeeper(t, 1, []int32{0})
		c.addStalledBroker()
		c.change(brokertest.ToolTopic("b", `"0":[9,0]`))
		waittest.For(t, c.Brokers[0].Shows("b", "9:0:0"))
		errs, err := c.active().Reassign(t.Context(), []meta.Reassignment{{Topic: "b", Replicas: []int32{0, 9}}}, true)
		brokertest.Must(t, append(errs, err)...)
		errs, err = c.active().Elect(t.Context(), false, []logdir.TopicPartition{{Topic: "b"}})
		if err != nil || !errors.Is(errs[0], kerr.RequestTimedOut) || c.State("b", 0).Leader != 9 {
			t.Errorf("%v, %v; state %+v", errs, err, c.State("b", 0))
		}
	})
}
