package integration_test

import (
	"log/slog"
	"slices"
	"strings"
	"testing"

	"gregor/broker/internal/core/metanode"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/broker/internal/testkit/tieredtest"
	"gregor/broker/internal/tiered/bucket"
	"gregor/broker/internal/tiered/layout"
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

// A follower's view may still have a copy that the leader's retention has deleted, so one look proves no loss.
func TestFollowerReportsAMissingCopyOnlyIfThatLasts(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		folder := t.TempDir()
		store := bucket.OpenFolder(vfs.OS(), folder)
		t.Cleanup(store.Close)
		var logged kafkatest.LogBuffer
		q := brokertest.NewCluster(t, 3, tieredtest.Settings(folder)...)
		q.Configs[1].Logger = slog.New(slog.NewTextHandler(&logged, nil))
		q.StartAll()
		q.CreateTopic(topic, []int32{0, 1}, "remote.storage.enable", "true")
		leader, follower := q.WaitForISR(topic, 0, 0, 1), q.Brokers[1]
		tieredtest.Fill(leader, topic, 1)
		tieredtest.AwaitCopied(follower, topic, 10)
		for object := range store.List(t.Context(), "") {
			if _, isCopy := layout.ParseKey(object.Key); isCopy {
				brokertest.Must(t, store.Delete(t.Context(), object.Key))
			}
		}

		const report = "the store has lost offsets 0 to 9"
		waittest.For(t, func() bool {
			tieredtest.Service(follower).CopiedBelow(follower.Partition(topic, 0)) // asks for the look
			return status(follower).Err != nil
		})
		follower.AwaitStuck(problem.RemoteCopyFailing, report)
		waittest.For(t, func() bool { return strings.Contains(logged.String(), report) })
		for line := range strings.Lines(logged.String()) {
			if strings.Contains(line, report) && !strings.Contains(line, "level=ERROR") {
				t.Errorf("logged before the grace period had ended: %s", line)
			}
		}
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

// Nothing else makes such a broker look up how many partitions the internal topic has.
func TestTopicIsDeletedByAControllerThatHasNeverUsedTieredStorage(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		q, store := startCluster(t)
		holder := q.Controller()
		only := []int32{holder.NodeID()}
		q.CreateTopic(replica.RemoteMetadataTopic, only, "retention.ms", "-1")
		for _, name := range []string{topic, "kept"} {
			q.CreateTopic(name, only, tieredtest.TopicConfig()...)
			tieredtest.Fill(q.Leader(name, 0), name, 1)
			tieredtest.AwaitCopied(holder, name, 10)
		}
		holder.Kill()
		controller := q.Controller()
		q.Start(only...)
		controller.DeleteTopic(topic)

		objectsOf := func(name string) (n int) {
			for _, err := range store.List(t.Context(), name+"-") {
				brokertest.Must(t, err)
				n++
			}
			return n
		}
		waittest.For(t, func() bool { return objectsOf(topic) == 0 })
		if n := objectsOf("kept"); n != 3 {
			t.Errorf("the other topic has %d objects, want the 3 of its segment", n)
		}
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
