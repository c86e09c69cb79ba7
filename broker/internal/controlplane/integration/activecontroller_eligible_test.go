package integration_test

import (
	"encoding/binary"
	"fmt"
	"os"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/meta"
	"gregor/internal/testkit/waittest"
)

// In these tests broker 0 is the controller and has no replica, so that all replicas can stop.

func (c testCluster) stop(ids ...int32) {
	c.T.Helper()
	for _, id := range ids {
		c.Brokers[id].Stop()
		waittest.For(c.T, func() bool { return !c.Brokers[0].Cluster().Snapshot().IsLive(id) })
	}
}

func (c testCluster) start(ids ...int32) {
	for _, id := range ids {
		c.Start(id)
	}
}

// waitForState waits until DescribeTopicPartitions shows this leader, ISR and ELR.
func (c testCluster) waitForState(want string) {
	c.T.Helper()
	r := kmsg.NewPtrDescribeTopicPartitionsRequest()
	r.Topics = []kmsg.DescribeTopicPartitionsRequestTopic{{Topic: "a"}}
	client := c.admin()
	waittest.For(c.T, func() bool {
		p := kafkatest.Do[*kmsg.DescribeTopicPartitionsResponse](client, 0, r).Topics[0].Partitions[0]
		return fmt.Sprint(p.LeaderID, p.ISR, p.EligibleLeaderReplicas) == want
	})
}

func (c testCluster) wantUncleanElections(want uint64) {
	c.T.Helper()
	if got := c.active().Stats().UncleanElections; got != want {
		c.T.Errorf("%d unclean elections, want %d", got, want)
	}
}

func TestEligibleReplicaLeadsWithoutTheLastLeader(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startOnZooKeeper(t, 4, []int32{1, 2, 3}, "min.insync.replicas", "2")
		c.stop(3)
		c.produce("second")
		c.stop(2, 1)
		c.waitForState("-1 [1] [2]")
		c.start(3, 2)
		c.waitForLeader(2, "first", "second")
		c.waitForState("2 [2 3] []")
		c.wantUncleanElections(0)
		if state := c.State("a", 0); state.UncleanEpoch == nil || *state.UncleanEpoch != 0 {
			t.Errorf("the state does not say that all elections were clean: %s", state.Encode())
		}
	})
}

// The controller still has min.insync.replicas=2, so only the leader knows that broker 2 is left behind.
func TestLeaderEmptiesTheELRBeforeItCommitsAlone(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startOnZooKeeper(t, 3, []int32{1, 2}, "min.insync.replicas", "2")
		c.stop(2)
		c.waitForState("1 [1] [2]")
		c.stop(1)
		c.StartWith(1, broker.Config{}, "min.insync.replicas", "1")
		c.produce("second")
		if state := c.State("a", 0); len(state.ELR) > 0 {
			t.Errorf("a record is committed without an eligible replica: %s", state.Encode())
		}
	})
}

// stopWithDifferentLogs leaves broker 1 as the ISR, broker 2 with one record and broker 3 with two.
func stopWithDifferentLogs(t testing.TB, settings ...string) testCluster {
	c := startOnZooKeeper(t, 4, []int32{1, 2, 3}, append(settings, "min.insync.replicas", "1")...)
	c.stop(2)
	c.produce("second")
	c.stop(3, 1)
	c.waitForState("-1 [1] []")
	c.start(2, 3)
	return c
}

func TestUncleanElectionTakesTheBestLog(t *testing.T) {
	for name, elect := range map[string]func(testCluster){
		"request": func(c testCluster) { c.elect(2, 1, nil) },
		"setting": func(c testCluster) { c.Brokers[0].Dial().SetTopicConfig("a", "unclean.leader.election.enable", "true") },
	} {
		brokertest.Subtest(t, name, func(t testing.TB) {
			c := stopWithDifferentLogs(t)
			elect(c)
			c.waitForLeader(3, "first", "second")
			c.wantUncleanElections(1)
		})
	}
}

func TestUncleanElectionOfANamedLeader(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := stopWithDifferentLogs(t)
		for _, step := range []struct {
			leader uint32
			want   *kerr.Error
		}{{1, kerr.EligibleLeadersNotAvailable}, {0, kerr.EligibleLeadersNotAvailable}, {2, nil}} {
			r := kmsg.NewPtrElectLeadersRequest()
			r.ElectionType, r.Topics = 1, []kmsg.ElectLeadersRequestTopic{{Topic: "a", Partitions: []int32{0}}}
			r.UnknownTags.Set(0x6772, binary.BigEndian.AppendUint32(nil, step.leader))
			got := kafkatest.Do[*kmsg.ElectLeadersResponse](c.admin(), 2, r).Topics[0].Partitions[0]
			kafkatest.WantCode(t, fmt.Sprint("electing broker ", step.leader), got.ErrorCode, step.want)
		}
		c.waitForLeader(2, "first")
		c.WaitForISR("a", 0, 2, 3)
	})
}

func TestRestoredLastLeaderLosesToABetterLog(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startOnZooKeeper(t, 3, []int32{1, 2}, "min.insync.replicas", "2")
		c.stop(1)
		backup := t.TempDir()
		brokertest.Must(t, os.CopyFS(backup, os.DirFS(c.Dirs[1])))
		c.start(1)
		c.WaitForISR("a", 0, 1, 2)
		c.produce("second")
		c.stop(2, 1)
		c.Dirs[1] = backup
		c.start(2, 1)
		c.waitForLeader(2, "first", "second")
		waittest.For(t, func() bool { return slices.Contains(c.State("a", 0).ISR, 1) })
		c.wantUncleanElections(0)
	})
}

func TestELRSurvivesOnlyControllersThatMaintainIt(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startOnZooKeeper(t, 3, []int32{1, 2}, "min.insync.replicas", "2")
		c.stop(2, 1)
		c.waitForState("-1 [1] [2]")
		c.Brokers[0].Stop()
		c.start(0)
		c.waitForState("-1 [1] [2]")

		epoch, _ := c.active().Epoch()
		c.Brokers[0].Stop()
		electedKafka := meta.SetOp(meta.ControllerEpochPath, meta.EncodeEpoch(epoch+1), meta.AnyVersion)
		brokertest.Must(t, c.ZooKeeper.Multi(t.Context(), electedKafka))
		c.start(0)
		c.waitForState("-1 [1] []")
	})
}
