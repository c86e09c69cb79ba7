package offline_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/config/systemtopic"
	"gregor/internal/protocol"
	"gregor/internal/testkit/waittest"
	"gregor/log/batch"
)

// deleteAndRestore undoes the deletion of topic t.
func (s *site) deleteAndRestore(b *brokertest.Broker) {
	s.Helper()
	at := s.awaitBackup().At()
	_, err := kadm.NewClient(s.client(b)).DeleteTopic(s.Context(), "t")
	s.must(err)
	s.restoreTopic(b, protocol.BackupTask{Topic: "t", As: "t", At: at})
}

// joinConsumerGroup adds a member that subscribes to topic t. It returns a heartbeat that reports a new assignment.
func (s *site) joinConsumerGroup(b *brokertest.Broker, id string) (getsPartitions func() bool) {
	c, req := s.client(b), kmsg.NewPtrConsumerGroupHeartbeatRequest()
	req.Group, req.MemberID, req.RebalanceTimeoutMillis, req.SubscribedTopicNames = id, "m", 60_000, []string{"t"}
	req.Topics = []kmsg.ConsumerGroupHeartbeatRequestTopic{}
	getsPartitions = func() bool {
		resp, err := req.RequestWith(s.Context(), c)
		s.must(err)
		s.must(kerr.ErrorForCode(resp.ErrorCode))
		req.MemberEpoch = resp.MemberEpoch
		return resp.Assignment != nil && len(resp.Assignment.Topics) > 0
	}
	getsPartitions()
	return getsPartitions
}

func TestGroupsWithMembersGetTheirPositionsBack(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s := newContinuousSite(t)
		q := brokertest.StartCluster(t, 3, s.settings()...)
		q.CreateTopic("t", []int32{0, 1, 2})
		b := q.WaitForISR("t", 0, 0, 1, 2)
		s.put(b, "t", "a", "b", "c")
		s.commit(b, "classic", "t", 1)
		s.commit(b, "modern", "t", 2)
		s.commit(b, "idle", "t", 3)
		q.Brokers[b.Dial().FindCoordinator("classic").NodeID].Dial().Member("classic")
		s.joinConsumerGroup(b, "modern")
		b.Dial().MustAlter(kmsg.ConfigResourceTypeGroupConfig, "q", kafkatest.Set("share.auto.offset.reset", "earliest"))
		queue := []kgo.Opt{kgo.ShareGroup("q"), kgo.FetchIsolationLevel(kgo.ReadUncommitted()), kgo.ConsumeTopics("t")}
		worker := s.client(b, queue...)
		jobs := worker.PollFetches(t.Context()).Records()
		if len(jobs) != 3 {
			t.Fatalf("got %d jobs", len(jobs))
		}
		jobs[1].Ack(kgo.AckAccept)
		s.must(worker.FlushAcks(t.Context()))
		worker.PauseFetchTopics("t") // it stays a member

		s.deleteAndRestore(q.Brokers[(q.Controller().NodeID()+1)%3])
		b = q.WaitForISR("t", 0, 0, 1, 2)
		s.want("the epoch is raised", q.State("t", 0).LeaderEpoch >= 100_000, true)
		for id, want := range map[string]int64{"classic": 1, "modern": 2, "idle": endOf(b, "t")} {
			coordinator := q.Brokers[b.Dial().FindCoordinator(id).NodeID]
			s.want("the offset of "+id, coordinator.Dial().FetchOffset(id, "t").Offset, want)
		}
		for _, node := range q.Brokers {
			waittest.For(t, func() bool { return !node.Topic("t").Hidden() })
		}
		worker.Close()
		s.want("unfinished jobs", s.read(b, queue...), "ac")
	})
}

func TestPositionAndEpochOfARunningConsumerStayValid(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s := newContinuousSite(t)
		b := s.start(t.TempDir())
		b.Dial().CreateTopic("t", 1)
		for range 2 {
			s.put(b, "t", "a")
			position, epoch := endOf(b, "t"), b.Partition("t", 0).LeaderEpoch()
			s.deleteAndRestore(b)
			current := b.Dial().DescribeTopic("t").Partitions[0].LeaderEpoch
			resp := kafkatest.Do[*kmsg.OffsetForLeaderEpochResponse](b.Dial(), 3, kafkatest.LeaderEpochRequest("t", 0, current, epoch))
			if end := resp.Topics[0].Partitions[0].EndOffset; current <= epoch || end < position {
				t.Errorf("a consumer at offset %d of epoch %d is told of epoch %d, and that its own ends at %d",
					position, epoch, current, end)
			}
		}
	})
}

func TestTopicIsHiddenUntilItIsRestored(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s := newContinuousSite(t)
		b := s.start(t.TempDir())
		c := b.Dial()
		c.CreateTopic("t", 1, "gregor.restoring", "true", "gregor.read.enabled", "false")
		kafkatest.WantCode(t, "metadata", c.DescribeTopic("t").ErrorCode, kerr.LeaderNotAvailable)
		records := kafkatest.Batch(t, batch.None, kafkatest.NewRecord("k", "v", kafkatest.NowMillis()))
		kafkatest.WantCode(t, "a producer with old metadata", c.Produce("t", 0, records).ErrorCode, kerr.NotLeaderForPartition)
		getsPartitions := s.joinConsumerGroup(b, "g")
		s.want("an assignment", getsPartitions(), false)
		c.MustAlter(kmsg.ConfigResourceTypeTopic, "t", kafkatest.Delete("gregor.restoring"), kafkatest.Delete("gregor.read.enabled"))
		waittest.For(t, getsPartitions)
		kafkatest.WantCode(t, "its retry", c.Produce("t", 0, records).ErrorCode, nil)
	})
}

func TestRestoredTopicDeliversNothingAgain(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s := newContinuousSite(t)
		b := s.start(t.TempDir())
		b.Dial().CreateTopic("target", 1)
		b.Dial().CreateTopic("t", 1, "gregor.deliver.to", "target")
		s.put(b, "t", "delivered")
		waittest.For(t, func() bool {
			if b.Topic(systemtopic.Delivery) == nil {
				return false
			}
			return strings.Contains(fmt.Sprint(s.values(b, systemtopic.Delivery)), `"floor":1`)
		})
		s.deleteAndRestore(b)
		s.put(b, "t", "new")
		b.Dial().MustAlter(kmsg.ConfigResourceTypeTopic, "t", kafkatest.Set("gregor.deliver.to", "target"))
		waittest.For(t, func() bool { return slices.Contains(s.values(b, "target"), "new") })
		s.want("the target", s.values(b, "target"), "[delivered new]")
	})
}
