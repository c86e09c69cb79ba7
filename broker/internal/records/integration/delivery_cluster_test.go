package integration_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/testkit/waittest"
)

func TestDeliveryFailover(t *testing.T) {
	for _, victim := range []string{source, target, replica.DeliveryTopic} {
		brokertest.Subtest(t, "of "+victim, func(t testing.TB) {
			c := brokertest.StartCluster(t, 3)
			c.CreateTopic(replica.DeliveryTopic, []int32{0, 1, 2}, "cleanup.policy", "compact")
			c.CreateTopic(target, []int32{1, 2, 0}, "max.message.bytes", "1000") // for many rounds
			c.CreateTopic(source, []int32{2, 0, 1}, delivering()...)
			const records = 500
			client := c.Leader(source, 0).Dial()
			send(t, client, 0, "never 100h")
			for chunk := range slices.Chunk(numbered(0, records, "1ms"), 250) {
				send(t, client, 0, chunk...)
			}
			waittest.For(t, func() bool { return c.Leader(target, 0).Partition(target, 0).Log.EndOffset() > 0 })
			c.Leader(victim, 0).Kill()

			p := c.Leader(target, 0).Partition(target, 0)
			waittest.For(t, func() bool { return p.Log.HighWatermark() >= records })
			awaitWaiting(t, c.Leader(source, 0), 1)
			if got := values(t, p); !slices.Equal(got, numbered(0, records, "")) {
				t.Errorf("%d records were delivered, want %d in order: %s", len(got), records, strings.Join(got, " "))
			}
		})
	}
}

// The round is so old that the target may have forgotten it, so the new leader asks the target's leader.
func TestNewLeaderRepeatsAnOldRound(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := brokertest.NewCluster(t, 3).OnZooKeeper()
		var ahead clock
		c.StartWith(0, broker.Config{Now: ahead.now})
		c.Start(1)
		c.StartWith(2, broker.Config{Now: ahead.now})
		c.CreateTopic(replica.DeliveryTopic, []int32{0}, "cleanup.policy", "compact")
		c.CreateTopic(target, []int32{0}, "message.timestamp.after.max.ms", "999999999")
		c.CreateTopic(source, []int32{1, 2}, delivering()...)
		send(t, c.Brokers[1].Dial(), 0, "a", "b 1h", "c 100h")
		p := c.Brokers[0].Partition(target, 0)
		waittest.For(t, func() bool { return p.Log.EndOffset() > 0 })
		c.Brokers[1].Kill()
		ahead.move(48 * time.Hour)
		waittest.For(t, func() bool { return p.Log.HighWatermark() >= 2 })
		awaitWaiting(t, c.Brokers[2], 1)
		wantOnce(t, []string{"a", "b"}, p)
	})
}

func TestLeaderWithAClockAheadDeliversNothingEarly(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := brokertest.NewCluster(t, 3).OnZooKeeper()
		var ahead clock
		ahead.move(48 * time.Hour)
		c.Start(0)
		c.Start(1)
		c.StartWith(2, broker.Config{Now: ahead.now})
		c.CreateTopic(replica.DeliveryTopic, []int32{0}, "cleanup.policy", "compact")
		c.CreateTopic(target, []int32{0})
		c.CreateTopic(source, []int32{1, 2}, delivering()...)
		send(t, c.Brokers[1].Dial(), 0, "later 1h")
		c.Brokers[1].Kill()
		send(t, c.Leader(source, 0).Dial(), 0, "now")
		p := c.Brokers[0].Partition(target, 0)
		waittest.For(t, func() bool { return p.Log.HighWatermark() >= 1 })
		awaitWaiting(t, c.Brokers[2], 1)
		wantOnce(t, []string{"now"}, p)
	})
}

func TestFollowerDeletesOnlyWhatTheLeaderHas(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := brokertest.NewCluster(t, 2, "log.retention.check.interval.ms", "5", "log.initial.task.delay.ms", "0",
			"replica.fetch.wait.max.ms", "20").OnZooKeeper().StartAll()
		c.CreateTopic(target, []int32{0, 1})
		c.CreateTopic(source, []int32{0, 1}, delivering("retention.ms", "1", "segment.ms", "1")...)
		client := c.Brokers[0].Dial()
		send(t, client, 0, "a")
		follower := c.Brokers[1].Partition(source, 0)
		waittest.For(t, func() bool { return follower.Log.StartOffset() == 1 })
		send(t, client, 0, "b 100h")
		awaitWaiting(t, c.Brokers[0], 1)
		if from := follower.FirstUndelivered(); from != 0 {
			t.Errorf("the follower may delete up to offset %d", from)
		}
		c.Brokers[0].Kill()
		awaitWaiting(t, c.Leader(source, 0), 1)
		wantOnce(t, []string{"a"}, c.Leader(target, 0).Partition(target, 0))
	})
}

func TestRecordsAfterAnUncleanElectionAreDelivered(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := brokertest.NewCluster(t, 3).OnZooKeeper().StartAll()
		c.CreateTopic(replica.DeliveryTopic, []int32{0}, "cleanup.policy", "compact")
		c.CreateTopic(target, []int32{0})
		c.CreateTopic(source, []int32{1, 2}, delivering("unclean.leader.election.enable", "true")...)
		client := c.Brokers[1].Dial()
		send(t, client, 0, "a")
		c.Brokers[2].Kill()
		c.WaitForISR(source, 0, 1)
		send(t, client, 0, "b", "c")
		awaitWaiting(t, c.Brokers[1], 0)
		c.Brokers[1].Kill()

		c.Start(2)
		elect := kmsg.NewPtrElectLeadersRequest() // by itself, the controller would wait for the old leader for a while
		elect.ElectionType, elect.Topics = 1, []kmsg.ElectLeadersRequestTopic{{Topic: source, Partitions: []int32{0}}}
		kafkatest.Do[*kmsg.ElectLeadersResponse](c.Controller().Dial(), 2, elect)
		send(t, c.Leader(source, 0).Dial(), 0, "d")
		awaitWaiting(t, c.Brokers[2], 0)
		wantOnce(t, []string{"a", "b", "c", "d"}, c.Brokers[0].Partition(target, 0))
	})
}
