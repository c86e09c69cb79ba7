package integration_test

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/testkit/seedtest"
	"gregor/log/vfs/faultfs"
)

func startFaultyConsumers(t testing.TB) (*brokertest.Broker, *kafkatest.Client, *faultfs.FS) {
	b, faults := brokertest.StartFaulty(t, t.TempDir(), quickConsumers()...)
	c := b.Dial()
	c.FindCoordinator("g")
	c.CreateTopic("t", 4)
	return b, c, faults
}

func fillDisk(faults *faultfs.FS) (makeRoom func()) {
	return faults.Add(faultfs.Rule{Kind: faultfs.Write, Path: "*.log", Err: syscall.ENOSPC})
}

// classicConsumer makes c the only member of the classic group "g", with all four partitions of "t".
func classicConsumer(c *kafkatest.Client) *kmsg.JoinGroupResponse {
	j := c.Join(9, kafkatest.JoinRequest("g", ""))
	all := kmsg.ConsumerMemberAssignment{
		Topics: []kmsg.ConsumerMemberAssignmentTopic{{Topic: "t", Partitions: []int32{0, 1, 2, 3}}},
	}
	resp := kafkatest.Do[*kmsg.SyncGroupResponse](c, 5, kafkatest.SyncRequest(j, "g", string(all.AppendTo(nil))))
	kafkatest.WantCode(c.T, "sync", resp.ErrorCode, nil)
	return j
}

func classicHeartbeat(c *kafkatest.Client, j *kmsg.JoinGroupResponse) int16 {
	r := kmsg.NewPtrHeartbeatRequest()
	r.Group, r.Generation, r.MemberID = "g", j.Generation, j.MemberID
	return kafkatest.Do[*kmsg.HeartbeatResponse](c, 4, r).ErrorCode
}

func TestConsumerGroupOnFullDisk(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b, c, faults := startFaultyConsumers(t)
		one, two := newConsumer(c, "one"), newConsumer(c, "two")
		makeRoom := fillDisk(faults)
		kafkatest.WantCode(t, "first join", one.heartbeat(), kerr.NotCoordinator)
		wantGroups(c, "")
		makeRoom()

		one.await(4)
		makeRoom = fillDisk(faults)
		kafkatest.WantCode(t, "second join", two.heartbeat(), kerr.NotCoordinator)
		kafkatest.WantCode(t, "leave", one.leave(), kerr.NotCoordinator)
		wantUndisturbed(b, one)
		makeRoom()
		settle(one, two)
	})
}

func TestConversionsOnFullDisk(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b, c, faults := startFaultyConsumers(t)
		j, modern := classicConsumer(c), newConsumer(c, "modern")
		makeRoom := fillDisk(faults)
		kafkatest.WantCode(t, "upgrade", modern.heartbeat(), kerr.NotCoordinator)
		wantGroups(c, "g classic Stable")
		kafkatest.WantCode(t, "classic heartbeat", classicHeartbeat(c, j), nil)
		makeRoom()

		kafkatest.WantCode(t, "upgrade", modern.heartbeat(), nil)
		j = c.Join(9, kafkatest.JoinRequest("g", j.MemberID))
		makeRoom = fillDisk(faults)
		kafkatest.WantCode(t, "downgrade", modern.leave(), kerr.NotCoordinator)
		wantGroups(c, "g consumer Reconciling")
		makeRoom()

		kafkatest.WantCode(t, "downgrade", modern.leave(), nil)
		wantGroups(c, "g classic PreparingRebalance")
		kafkatest.WantCode(t, "classic heartbeat", classicHeartbeat(c, j), kerr.RebalanceInProgress)
		// The rebalance that was due must not be lost with the coordinator.
		reload(b)
		kafkatest.WantCode(t, "classic heartbeat after a load", classicHeartbeat(c, j), kerr.IllegalGeneration)
	})
}

func TestRejectedHeartbeatConvertsNothing(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b, c := startConsumers(t, "group.consumer.max.size", "1")
		j, end := classicConsumer(c), offsetsEnd(b)
		kafkatest.WantCode(t, "join", newConsumer(c, "modern").heartbeat(), kerr.GroupMaxSizeReached)
		kafkatest.WantCode(t, "classic heartbeat", classicHeartbeat(c, j), nil)
		if wantGroups(c, "g classic Stable"); offsetsEnd(b) != end {
			t.Error("records were written")
		}
	})
}

func TestOversizedChangeIsTakenBack(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b, c := startConsumers(t, "offsets.topic.segment.bytes", "1000")
		one, large := newConsumer(c, "one").await(4), newConsumer(c, "large")
		for i := range 10 {
			large.topics = append(large.topics, fmt.Sprint(strings.Repeat("t", 200), i))
		}
		resp := kafkatest.Do[*kmsg.ConsumerGroupHeartbeatResponse](c, 1, large.request())
		if !strings.Contains(kafkatest.Text(resp.ErrorMessage), "segment.bytes") {
			t.Errorf("response is %+v", resp)
		}
		wantUndisturbed(b, one)
	})
}

// Nothing that a change has caused may be told before the followers have it, not even to a member that writes nothing.
func TestHeartbeatsWaitForFollowers(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b := brokertest.StartReplicated(t, broker.Config{}, quickConsumers("offsets.commit.timeout.ms", "3600000")...)
		c := b.Dial()
		c.FindCoordinator("g")
		c.CreateTopic("t", 4, "min.insync.replicas", "1")
		one := newConsumer(c, "one").await(4)
		b.SetTopicConfig(replica.OffsetsTopic, "min.insync.replicas", "2")
		elect := func(leader, epoch int32, isr ...int32) {
			state := controller.Partition{Replicas: []int32{0, 1, 2}, Leader: leader, LeaderEpoch: epoch, ISR: isr}
			state.Version = epoch
			b.Apply(replica.Update{
				Name: replica.OffsetsTopic, ID: b.Topic(replica.OffsetsTopic).ID, Lead: true,
				Partitions: map[int32]replica.PartitionUpdate{0: {Partition: state}},
			})
		}
		code := func(e *brokertest.Exchange) int16 {
			return e.Response().(*kmsg.ConsumerGroupHeartbeatResponse).ErrorCode
		}

		elect(0, 1, 0)
		kafkatest.WantCode(t, "join below min ISR", newConsumer(c, "two").heartbeat(), kerr.CoordinatorNotAvailable)
		wantUndisturbed(b.Broker, one)

		elect(0, 2, 0, 1, 2)
		two := newConsumer(c, "two")
		join := b.Call(1, two.request()).WantWaiting("the join is not replicated")
		retry := b.Call(1, two.request()).WantWaiting("the retry depends on the first join")
		kafkatest.WantCode(t, "retry that times out", code(retry.Expire()), kerr.CoordinatorNotAvailable)
		elect(1, 3, 0, 1, 2)
		kafkatest.WantCode(t, "join when the leadership ends", code(join), kerr.NotCoordinator)
	})
}

// Members of both protocols come and go at the same time, while the disk is full now and then. Whatever the group is
// afterwards, the log must give the same.
func TestMemoryNeverDepartsFromTheLog(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		for seed := range seedtest.Range(t, 2) {
			b, c, faults := startFaultyConsumers(t)
			classicConsumer(c)
			for round := range uint64(5) {
				var running sync.WaitGroup
				for i := range uint64(4) {
					m := newConsumer(b.Dial(), fmt.Sprint(round, "-", i))
					running.Go(func() { m.misbehave(rand.New(rand.NewPCG(seed, round*4+i)), faults) })
				}
				running.Wait()
				before := describeAll(c)
				if round%2 == 1 {
					brokertest.Must(t, b.Groups().Shards()[0].Compact(t.Context()))
				}
				reload(b)
				if after := describeAll(c); after != before {
					t.Fatalf("seed %d: the group was\n%s\nand the log gives\n%s", seed, before, after)
				}
			}
			b.Stop()
		}
	})
}

func (m *consumer) misbehave(r *rand.Rand, faults *faultfs.FS) {
	for range 12 {
		makeRoom := func() {}
		if r.IntN(4) == 0 {
			makeRoom = fillDisk(faults)
		}
		if r.IntN(3) == 0 && m.leave() == 0 {
			*m = *newConsumer(m.Client, m.id)
		} else if code := m.heartbeat(); code != 0 && code != kerr.NotCoordinator.Code &&
			code != kerr.CoordinatorNotAvailable.Code {
			m.T.Errorf("member %s got error %d: it was told something that was taken back", m.id, code)
		}
		makeRoom()
	}
}

// describeAll returns the consumer group "g", or the members of the classic one.
func describeAll(c *kafkatest.Client) string {
	text, _ := json.Marshal(describeConsumers(c))
	for _, m := range c.DescribeGroup("g", 0).Members {
		text = fmt.Appendf(text, " %s %x", m.MemberID, m.MemberAssignment)
	}
	return string(text)
}
