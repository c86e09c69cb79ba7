package integration_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/coordinator"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/meta"
	"gregor/internal/testkit/waittest"
	"gregor/log/batch"
)

// startPair starts two brokers that replicate one partition of __consumer_offsets.
func startPair(t testing.TB, settings ...string) (c *brokertest.Cluster, leader, follower *brokertest.Broker) {
	settings = append(settings, "offsets.topic.num.partitions", "1", "offsets.commit.timeout.ms", "600000")
	c = brokertest.NewCluster(t, 2, settings...).OnZooKeeper().StartAll()
	c.CreateTopic("t", []int32{0})
	c.Controller().Dial().Coordinator(4, coordinator.GroupKey, "g")
	leader = c.Leader(replica.OffsetsTopic, 0)
	follower = c.Brokers[1-leader.NodeID()]
	waittest.For(t, func() bool { _, err := leader.Groups().Find("g"); return err == nil && leader.Topic("t") != nil })
	return c, leader, follower
}

func TestFollowerAdoptsTheRewrite(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		_, leader, follower := startPair(t)
		client := leader.Dial()
		for offset := range int64(10) {
			kafkatest.WantCode(t, "commit", client.CommitOffset("g", "t", offset), nil)
		}
		brokertest.Must(t, leader.Groups().Shards()[0].Compact(t.Context()))
		waittest.For(t, func() bool { return follower.Partition(replica.OffsetsTopic, 0).Log.StartOffset() == 10 })
		leader.Kill()
		client = follower.Dial()
		waittest.Until(t, func() error { return waittest.Equal(client.FetchOffset("g", "t").Offset, 9) })
	})
}

func TestReplacedCoordinatorGivesNoOffsets(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := brokertest.NewCluster(t, 2, "offsets.topic.num.partitions", "1").OnZooKeeper()
		for id := range int32(2) {
			c.Brokers[id] = c.New(id)
			brokertest.Replace(c.Brokers[id], func(func([]int32) bool) func([]int32) bool {
				return func([]int32) bool { return true } // as after a pause
			})
			c.Brokers[id].MustStart()
		}
		c.CreateTopic("t", []int32{0})
		c.CreateTopic(replica.OffsetsTopic, []int32{1, 0})
		client := c.Brokers[1].Dial()
		waittest.For(t, func() bool { return client.CommitOffset("g", "t", 5) == 0 })
		if got := client.FetchOffset("g", "t").Offset; got != 5 {
			t.Fatalf("a coordinator that still leads gives offset %d", got)
		}

		// The controller has stored a new leader, and the old one has not heard of it.
		state := c.State(replica.OffsetsTopic, 0)
		state.Leader, state.LeaderEpoch = 0, state.LeaderEpoch+1
		c.Brokers[0].Change(meta.SetOp(meta.PartitionStatePath(replica.OffsetsTopic, 0), state.Encode(), meta.AnyVersion))
		r := kmsg.NewPtrOffsetFetchRequest()
		r.Group, r.Groups = "g", []kmsg.OffsetFetchRequestGroup{{Group: "g"}}
		kafkatest.WantCode(t, "v7", kafkatest.Do[*kmsg.OffsetFetchResponse](client, 7, r).ErrorCode, kerr.NotCoordinator)
		batched := kafkatest.Do[*kmsg.OffsetFetchResponse](client, 8, r)
		kafkatest.WantCode(t, "v8", batched.Groups[0].ErrorCode, kerr.NotCoordinator)
	})
}

func TestCleanerCompactsOnFollowers(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		_, leader, follower := startPair(t, "offsets.topic.segment.bytes", "300", "log.cleaner.backoff.ms", "10",
			"log.cleaner.min.cleanable.ratio", "0")
		client := leader.Dial()
		const commits = 20
		for offset := range int64(commits) {
			kafkatest.WantCode(t, "commit", client.CommitOffset("g", "t", offset), nil)
		}
		stored := follower.Partition(replica.OffsetsTopic, 0).Log
		waittest.For(t, func() bool { return stored.Size() < 5*300 && stored.EndOffset() == commits })
	})
}

func TestDamagedCoordinatorLoadsAfterItsRepair(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := brokertest.StartCluster(t, 3, "offsets.topic.num.partitions", "1", "offsets.commit.timeout.ms", "600000")
		c.CreateTopic(replica.OffsetsTopic, []int32{1, 2, 0})
		c.CreateTopic("t", []int32{1})
		client := c.Brokers[1].Dial()
		waittest.Until(t, func() error { return waittest.Equal(client.CommitOffset("g", "t", 5), 0) })

		segment := filepath.Join(c.Dirs[2], replica.OffsetsTopic+"-0", "00000000000000000000.log")
		f, err := os.OpenFile(segment, os.O_WRONLY, 0)
		brokertest.Must(t, err)
		_, err = f.WriteAt([]byte("damage"), batch.HeaderSize)
		brokertest.Must(t, err, f.Close())
		c.Brokers[1].Kill()

		client = c.Brokers[2].Dial()
		waittest.Until(t, func() error { return waittest.Equal(client.FetchOffset("g", "t").Offset, 5) })
	})
}
