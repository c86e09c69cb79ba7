package integration_test

import (
	"os"
	"path/filepath"
	"testing"

	"gregor/broker/internal/coordinator"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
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
