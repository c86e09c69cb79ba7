package integration_test

import (
	"slices"
	"testing"

	"gregor/broker/internal/core/metanode"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/tieredtest"
	"gregor/broker/internal/tiered/bucket"
	"gregor/internal/problem"
	"gregor/internal/testkit/waittest"
	"gregor/log/vfs"
)

func startCluster(t testing.TB) (*brokertest.Cluster, *bucket.Bucket) {
	folder := t.TempDir()
	store := bucket.OpenFolder(vfs.OS(), folder)
	t.Cleanup(store.Close)
	return brokertest.StartCluster(t, 3, tieredtest.Settings(folder)...), store
}

func TestNextLeaderContinuesWithinItsOwnSegment(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		q, store := startCluster(t)
		q.CreateTopic(topic, []int32{0, 1, 2}, "remote.storage.enable", "true")
		first := q.WaitForISR(topic, 0, 0, 1, 2)
		tieredtest.Fill(first, topic, 2)
		for _, b := range q.Brokers {
			tieredtest.AwaitCopied(b, topic, 20)
		}
		first.Kill()
		next := q.Leader(topic, 0)
		tieredtest.Fill(next, topic, 1)
		for _, b := range q.Running() {
			tieredtest.AwaitCopied(b, topic, 30)
			checkCopies(b, store, 30)
		}
		awaitObjects(t, store, 0, 10, 20)
	})
}

func TestFollowerOffloadsASegmentThatWasCopiedInManyPieces(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		q, _ := startCluster(t)
		q.CreateTopic(topic, []int32{0, 1}, tieredtest.TopicConfig()...)
		leader, follower := q.WaitForISR(topic, 0, 0, 1), q.Brokers[1]
		for range 70 {
			tieredtest.Produce(leader, topic, 1)
			tieredtest.Roll(leader, topic)
		}
		tieredtest.Roll(follower, topic)
		tieredtest.Produce(leader, topic, 1)
		tieredtest.AwaitLocalStart(follower, topic, 70)
	})
}

func TestTopicIsDeletedWhileItsOnlyReplicaIsDown(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		q, store := startCluster(t)
		controller := q.Controller()
		holder := q.Brokers[slices.IndexFunc(q.Brokers, func(b *brokertest.Broker) bool { return b != controller })]
		q.CreateTopic(topic, []int32{holder.NodeID()}, tieredtest.TopicConfig()...)
		tieredtest.Fill(q.Leader(topic, 0), topic, 2)
		tieredtest.AwaitCopied(holder, topic, 20)
		holder.Kill()
		controller.DeleteTopic(topic)
		awaitObjects(t, store)
		waittest.For(t, func() bool {
			left, err := metanode.Tombstones(t.Context(), controller.Tree(), metanode.TieredStorage)
			return err == nil && len(left) == 0
		})
	})
}

func TestMetadataWithTooFewReplicasIsReported(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := brokertest.NewCluster(t, 2, tieredtest.Settings(t.TempDir(), "offsets.topic.replication.factor", "1")...).OnZooKeeper().StartAll()
		c.CreateTopic(topic, []int32{0, 1}, tieredtest.TopicConfig()...)
		awaitProblem(c.Leader(topic, 0), "gregor topic replicas 2 __remote_log_metadata")
	})
}

func TestLongestRetentionOfTheBrokersAppliesToTheStore(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := brokertest.NewCluster(t, 3, tieredtest.Settings(t.TempDir())...).OnZooKeeper().StartAll()
		c.CreateTopic(topic, []int32{0, 1, 2}, tieredtest.TopicConfig()...)
		leader := c.WaitForISR(topic, 0, 0, 1, 2)
		tieredtest.Fill(leader, topic, 3)
		tieredtest.AwaitLocalStart(leader, topic, 20)
		leader.MustReload("log.retention.bytes", "1")
		leader.AwaitStuck(problem.SettingsDiffer, "log.retention.bytes")

		// A topic with a limit of its own shows that retention has run since.
		c.CreateTopic("probe", []int32{leader.NodeID()}, tieredtest.TopicConfig("retention.bytes", "1")...)
		probe := c.Leader("probe", 0).Partition("probe", 0).Log
		for range 2 {
			end := probe.EndOffset()
			tieredtest.Fill(leader, "probe", 2)
			waittest.For(t, func() bool { return probe.StartOffset() > end })
		}
		stored := leader.Partition(topic, 0).Log
		if start := stored.StartOffset(); start != 0 {
			t.Fatalf("the log starts at %d while two brokers keep everything", start)
		}

		for _, b := range c.Brokers {
			b.MustReload("log.retention.bytes", "1")
		}
		waittest.For(t, func() bool { return stored.StartOffset() >= 20 })
	})
}
