package integration_test

import (
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/core/metanode"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/meta"
	"gregor/internal/testkit/waittest"
	"gregor/log/vfs"
	"gregor/log/vfs/faultfs"
)

func tombstones(t testing.TB, q *brokertest.Cluster, node int32) int {
	all, err := metanode.Tombstones(t.Context(), q.Controller().Tree(), node)
	brokertest.Must(t, err)
	return len(all)
}

func deleteTopics(t testing.TB, q *brokertest.Cluster, names ...string) {
	t.Helper()
	deleted, err := kadm.NewClient(connect(t, q)).DeleteTopics(limited(t), names...)
	brokertest.Must(t, err, deleted.Error())
}

func awaitFreeName(t testing.TB, q *brokertest.Cluster, name string) {
	t.Helper()
	waittest.For(t, func() bool { return !q.Controller().Exists(meta.DeleteTopicPath(name)) })
}

func TestEverythingIsCreatedWithTheControllerKilled(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		q := start(t)
		dead := q.Controller()
		dead.Kill()
		client := q.Controller().Dial()
		for keyType, topic := range []string{"__consumer_offsets", "__transaction_state"} {
			waittest.For(t, func() bool { _, _, code := client.Coordinator(3, int8(keyType), "k"); return code == 0 })
			wantReplicated(t, q, topic)
		}
		createTopic(t, q, "u", nil)
		producer := connect(t, q)
		grown, err := kadm.NewClient(producer).UpdatePartitions(limited(t), 6, "u")
		brokertest.Must(t, err, grown.Error())
		quorumProduce(t, producer, "u", "written")

		q.Start(dead.NodeID())
		for n := range int32(6) {
			q.WaitForISR("u", n, 0, 1, 2)
		}
		q.WaitForISR("__consumer_offsets", 0, 0, 1, 2)
	})
}

func TestAbsentNodeCleansUpAfterDeletions(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		q := start(t)
		createTopic(t, q, "gone", nil)
		quorumProduce(t, connect(t, q), "t", "old")
		quorumProduce(t, connect(t, q), "gone", "old")
		absent := (q.Controller().NodeID() + 1) % 3
		q.Brokers[absent].Kill()
		// The metadata does not know this one either, but nothing says that it was deleted.
		byHand := filepath.Join(q.Dirs[absent], "brought-0")
		brokertest.Must(t, os.Mkdir(byHand, 0o755))

		deleteTopics(t, q, "t", "gone")
		awaitFreeName(t, q, "t")
		awaitFreeName(t, q, "gone")
		createTopic(t, q, "t", nil)
		quorumProduce(t, connect(t, q), "t", "new")
		q.StopAll() // no controller remembers anything
		q.StartAll()

		q.WaitForISR("t", 0, 0, 1, 2)
		if end := q.Brokers[absent].Partition("t", 0).Log.EndOffset(); end != 1 {
			t.Errorf("the replica has %d records", end)
		}
		wantValues(t, connect(t, q, kgo.ConsumeTopics("t")), "new")
		waittest.Until(t, func() error { return waittest.Equal(tombstones(t, q, absent), 0) })
		for pattern, want := range map[string]int{"gone-0": 0, "*-stray": 0, "brought-0": 1} {
			if found, _ := filepath.Glob(filepath.Join(q.Dirs[absent], pattern)); len(found) != want {
				t.Errorf("%s: found %v", pattern, found)
			}
		}
	})
}

// The deleted topic does not name the node any more, and nothing else would tell it that its replica may go.
func TestAbsentNodeCleansUpAfterAMoveAndADeletion(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		q := start(t)
		quorumProduce(t, connect(t, q), "t", "old")
		q.WaitForISR("t", 0, 0, 1, 2)
		controller := q.Controller()
		absent, other := (controller.NodeID()+1)%3, (controller.NodeID()+2)%3
		q.Brokers[absent].Stop()
		var move kadm.AlterPartitionAssignmentsReq
		move.Assign("t", 0, []int32{controller.NodeID(), other})
		moved, err := kadm.NewClient(connect(t, q)).AlterPartitionAssignments(limited(t), move)
		brokertest.Must(t, err, moved.Error())
		waittest.Until(t, func() error { return waittest.Equal(len(controller.Partition("t", 0).Leadership().Replicas), 2) })
		deleteTopics(t, q, "t")
		awaitFreeName(t, q, "t")

		q.Start(absent)
		if found, _ := filepath.Glob(filepath.Join(q.Dirs[absent], "t-0")); len(found) > 0 {
			t.Errorf("the node keeps %v", found)
		}
		waittest.Until(t, func() error { return waittest.Equal(tombstones(t, q, absent), 0) })
	})
}

// The node is registered and fit all the time, but has failed to delete the replica that was moved away.
func TestRunningNodeCleansUpAfterAFailedRemovalAndADeletion(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		faults := faultfs.New(vfs.OS())
		q := brokertest.NewCluster(t, 3)
		const failing = 2
		q.Configs[failing] = broker.Config{FS: faults}
		q.StartAll()
		q.CreateTopic("t", []int32{0, 1, failing})
		q.WaitForISR("t", 0, 0, 1, failing)
		heal := faults.Add(faultfs.Rule{Kind: faultfs.Rename, Path: "/t-0", Err: syscall.EIO})
		var move kadm.AlterPartitionAssignmentsReq
		move.Assign("t", 0, []int32{0, 1})
		moved, err := kadm.NewClient(connect(t, q)).AlterPartitionAssignments(limited(t), move)
		brokertest.Must(t, err, moved.Error())
		waittest.Until(t, func() error {
			return waittest.Equal(len(q.Controller().Partition("t", 0).Leadership().Replicas), 2)
		})
		deleteTopics(t, q, "t")
		awaitFreeName(t, q, "t")

		q.Brokers[failing].Kill()
		q.StopAll() // no controller remembers the removal
		heal()
		q.StartAll()
		if found, _ := filepath.Glob(filepath.Join(q.Dirs[failing], "t-0")); len(found) > 0 {
			t.Errorf("the node keeps %v", found)
		}
		waittest.Until(t, func() error { return waittest.Equal(tombstones(t, q, failing), 0) })
	})
}

func TestDeletionWaitsForAnOlderNodeUntilItIsRemoved(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		q := start(t)
		controller := q.Controller()
		old := (controller.NodeID() + 1) % 3
		q.Brokers[old].Stop()
		waittest.For(t, func() bool {
			return !slices.ContainsFunc(q.Running(), func(b *brokertest.Broker) bool { return b.Exists(meta.BrokerPath(old)) })
		})
		controller.Change(meta.SetOp(metanode.KnownBrokersPath, []byte("{}"), meta.AnyVersion)) // it has never registered the capability

		deleteTopics(t, q, "t")
		createTopic(t, q, "u", nil) // which continues all deletions that can go on
		if !controller.Exists(meta.TopicPath("t")) || tombstones(t, q, old) > 0 {
			t.Fatal("the deletion has not waited")
		}
		deleteTopics(t, q, "u")
		client := controller.Dial()
		waittest.For(t, func() bool {
			return kafkatest.Do[*kmsg.UnregisterBrokerResponse](client, 0, &kmsg.UnregisterBrokerRequest{BrokerID: old}).ErrorCode == 0
		})
		awaitFreeName(t, q, "t")
		awaitFreeName(t, q, "u")
	})
}

// The controller holds no election while it removes tombstones, so it must not make a commit for each of them.
func TestTombstonesOfARemovedNodeGoTogether(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		q := start(t)
		controller := q.Controller()
		gone := (controller.NodeID() + 1) % 3
		deleteTopics(t, q, "t") // a node with replicas cannot be removed
		awaitFreeName(t, q, "t")
		q.Brokers[gone].Stop()
		deleted := make([]metanode.Tombstone, 200)
		for i := range deleted {
			deleted[i] = metanode.Tombstone{Topic: "deleted", ID: [16]byte{1, byte(i)}}
		}
		ops, err := metanode.TombstoneOps(t.Context(), controller.Tree(), gone, deleted)
		brokertest.Must(t, err)
		controller.Change(ops...)
		changes, err := controller.Tree().Watch(t.Context(), metanode.TombstonesPath(gone))
		brokertest.Must(t, err)
		left := make(chan []string, 1)
		go func() {
			<-changes
			names, _ := controller.Tree().Children(t.Context(), metanode.TombstonesPath(gone))
			left <- names
		}()

		client, request := controller.Dial(), &kmsg.UnregisterBrokerRequest{BrokerID: gone}
		waittest.For(t, func() bool {
			return kafkatest.Do[*kmsg.UnregisterBrokerResponse](client, 0, request).ErrorCode == 0
		})
		if count := len(<-left); count > 0 {
			t.Errorf("the first commit has left %d of %d tombstones", count, len(deleted))
		}
	})
}
