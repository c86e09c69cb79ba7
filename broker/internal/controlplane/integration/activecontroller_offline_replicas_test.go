package integration_test

import (
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/controlplane/activecontroller"
	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/peers"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/meta"
	"gregor/internal/testkit/waittest"
	"gregor/log/batch"
	"gregor/log/vfs"
	"gregor/log/vfs/faultfs"
)

// offlineNow is which replicas a client is told to be offline.
func offlineNow(c *kafkatest.Client, name string) []int32 {
	c.T.Helper()
	r := kmsg.NewPtrMetadataRequest()
	r.Topics = []kmsg.MetadataRequestTopic{{Topic: &name}}
	return kafkatest.Do[*kmsg.MetadataResponse](c, 9, r).Topics[0].Partitions[0].OfflineReplicas
}

// The log of a partition fails on another broker, which tells the controller. The partition is led by nobody, all are
// told so, and by that broker again when it is back.
func TestLostReplicas(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		id := strconv.Itoa(brokertest.Neighbour)
		faults := faultfs.New(vfs.OS())
		here := brokertest.StartPaused(t, broker.Config{}, t.TempDir())
		dir := dirInClusterOf(here.Broker, brokertest.Neighbour)
		there := brokertest.StartControlled(t, broker.Config{FS: faults}, dir, "broker.id", id)
		register(here, there)
		here.Reelect()
		res, err := here.Planner().CreateTopics(t.Context(), []controller.NewTopic{{Name: "a", Partitions: -1, Replication: -1, Assignment: []controller.Assignment{
			{Partition: 0, Replicas: []int32{brokertest.Neighbour}}, {Partition: 1, Replicas: []int32{0}},
		}}}, false)
		if err != nil || res[0].Err != nil {
			t.Fatal(err, res[0].Err)
		}
		brokertest.Must(t, here.HandleEvent(meta.TopicsPath))
		seenBy := func(b *brokertest.Broker, want string) {
			t.Helper()
			c := b.Dial()
			waittest.Until(t, func() error { return waittest.Equal(c.TopicMetadata("a"), want) })
		}
		seenBy(there, "7:0:0 0:0:0")
		for _, kind := range []faultfs.Kind{faultfs.Sync, faultfs.SyncAll} {
			faults.Add(faultfs.Rule{Kind: kind, Err: syscall.EIO})
		}
		if got := there.Dial().Produce("a", 0, kafkatest.Batch(t, batch.None, kafkatest.NewRecord("", "x", kafkatest.NowMillis()))); got.ErrorCode != kerr.KafkaStorageError.Code {
			t.Fatalf("produced with code %d", got.ErrorCode)
		}
		event := meta.SequentialOp(meta.LogDirEventPrefix, meta.LogDirEvent{Broker: brokertest.Neighbour}.Encode())
		brokertest.Must(t, here.Tree().Multi(t.Context(), event))
		brokertest.Must(t, here.HandleEvent(meta.LogDirEventsPath))
		leaderless := "-1:1:5 0:0:0"
		here.Until("the replica is offline", here.Shows("a", leaderless))
		seenBy(here.Broker, leaderless)
		seenBy(there, leaderless)
		if got := offlineNow(here.Dial(), "a"); !slices.Equal(got, []int32{brokertest.Neighbour}) {
			t.Errorf("replicas %v are offline", got)
		}
		if topics, err := here.Controller().LoadTopics(t.Context(), "a"); err != nil || topics[0].Partitions[0].Leader != replica.NoLeader || !slices.Equal(topics[0].Partitions[0].ISR, []int32{brokertest.Neighbour}) {
			t.Errorf("the tree has %+v, %v", topics, err)
		}
		// Asked again, the broker gives the same response.
		here.Change(event)
		brokertest.Must(t, here.HandleEvent(meta.LogDirEventsPath))
		awaitEvent(here, activecontroller.BacklogEvent)
		seenBy(here.Broker, leaderless)

		there.Kill()
		if err := os.Remove(filepath.Join(dir, meta.FileName)); err != nil { // in which it would be a controller of its own
			t.Fatal(err)
		}
		there = brokertest.StartControlled(t, broker.Config{}, dir, "broker.id", id)
		register(here, there)
		brokertest.Must(t, here.HandleEvent(meta.BrokersPath))
		seenBy(here.Broker, "7:2:0 0:0:0")
		seenBy(there, "7:2:0 0:0:0")
		if got := offlineNow(here.Dial(), "a"); len(got) > 0 {
			t.Errorf("replicas %v are offline", got)
		}
		if got := there.Dial().Produce("a", 0, kafkatest.Batch(t, batch.None, kafkatest.NewRecord("", "x", kafkatest.NowMillis()))); got.ErrorCode != 0 {
			t.Errorf("produced with code %d", got.ErrorCode)
		}
	})
}

// The broker starts with a directory out of use and becomes the controller. A partition that may be in it is not begun
// anew elsewhere.
func TestControllerWithoutDirectory(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		server := brokertest.NewZooKeeper(t)
		base := t.TempDir()
		dirs := filepath.Join(base, "d1") + "," + filepath.Join(base, "d2")
		b := brokertest.StartPausedOn(t, server.Session(), broker.Config{}, dirs)
		c := b.Dial()
		c.CreateTopic("a", 2)
		c.Produce("a", 1, kafkatest.Batch(t, batch.None, kafkatest.NewRecord("", "x", kafkatest.NowMillis())))
		b.Stop()
		faults := faultfs.New(vfs.OS())
		faults.Add(faultfs.Rule{Path: filepath.Join(base, "d2"), Err: syscall.EIO})
		b = brokertest.StartPausedOn(t, server.Session(), broker.Config{FS: faults}, dirs)
		if got := b.Dial().Produce("a", 1, kafkatest.Batch(t, batch.None, kafkatest.Record{Value: "y"})); got.ErrorCode != kerr.KafkaStorageError.Code {
			t.Errorf("produced with code %d at offset %d", got.ErrorCode, got.BaseOffset)
		}
		if _, err := os.Stat(filepath.Join(base, "d1", "a-1")); !os.IsNotExist(err) {
			t.Errorf("the partition was made anew: %v", err)
		}
		b.Kill()
		b = brokertest.StartPausedOn(t, server.Session(), broker.Config{}, dirs)
		if got := kafkatest.Values(t, b.Dial().Fetch("a", 1, 0, 0).RecordBatches, 0); len(got) != 1 || got[0] != "x" {
			t.Errorf("when the directory is back: %v", got)
		}
	})
}

// The controller gets no response from its own broker, and must notice the failed replica all the same.
func TestControllersOwnReplicaFails(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		faults := faultfs.New(vfs.OS())
		c := testCluster{brokertest.NewCluster(t, 2).OnZooKeeper()}
		c.StartWith(0, broker.Config{FS: faults})
		c.Start(1)
		c.CreateTopic("a", []int32{0, 1})
		c.produce("first")
		for _, kind := range []faultfs.Kind{faultfs.Sync, faultfs.SyncAll} {
			faults.Add(faultfs.Rule{Kind: kind, Err: syscall.EIO})
		}
		c.Brokers[0].Dial().Produce("a", 0, kafkatest.Batch(t, batch.None, kafkatest.Record{Value: "fails"}))
		c.WaitForISR("a", 0, 1)
		client := c.Brokers[1].Dial()
		waittest.For(t, func() bool { return slices.Equal(offlineNow(client, "a"), []int32{0}) })
		c.produce("second")
		c.Brokers[0].Kill()
	})
}

// A directory that an earlier topic of the same name has left behind makes its replica unusable.
func TestReplicaInTheDirectoryOfAnotherTopic(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startCluster(t, 3, []int32{1, 2})
		c.Brokers[1].Stop()
		brokertest.Must(t, os.Rename(filepath.Join(c.Dirs[1], "a-0"), filepath.Join(c.Dirs[1], "b-0")))
		c.Start(1)
		topic := kafkatest.NewTopic("b", -1, -1)
		topic.ReplicaAssignment = []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: []int32{1, 2}}}
		created := kafkatest.Do[*kmsg.CreateTopicsResponse](c.Controller().Dial(), 7, kafkatest.CreateTopicsRequest(topic))
		kafkatest.WantCode(t, "creation", created.Topics[0].ErrorCode, nil)
		waittest.Until(t, func() error { return waittest.Equal(c.State("b", 0).Leader, 2) })
		c.WaitForISR("b", 0, 2)
	})
}

// The response that accepts a repaired replica is lost, and the repeated request has a stale epoch.
func TestReplicaIsBackAfterALostResponse(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := testCluster{brokertest.NewCluster(t, 1).OnZooKeeper().StartAll()}
		b, other := c.Controller(), int32(brokertest.Neighbour)
		b.Change(brokertest.UnreachableBroker(other))
		waittest.For(t, func() bool { return b.Cluster().Snapshot().IsLive(other) })
		c.CreateTopic("a", []int32{0, other})
		epoch, err := c.Sessions[0].Born(t.Context(), meta.BrokerPath(other))
		brokertest.Must(t, err)
		respond := func(code *kerr.Error, offline ...int32) {
			brokertest.Part[*activecontroller.Controller](b).HandleResponse(peers.Answer{
				Broker: other, Epoch: epoch, Key: kmsg.LeaderAndISR.Int16(),
				Partitions: []peers.PartitionError{{Topic: "a", Code: code.Code}},
			})
			waittest.For(t, func() bool { return slices.Equal(b.Partition("a", 0).Leadership().Offline, offline) })
		}
		respond(kerr.KafkaStorageError, other)
		respond(kerr.StaleControllerEpoch)
		b.Kill()
	})
}

// The controller refers to the broker's log, so that must have the cause. Neither logs a line for each partition.
func TestReplicasThatCannotBeCreatedAreLogged(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		var controllerLog, brokerLog kafkatest.LogBuffer
		faults := faultfs.New(vfs.OS())
		c := testCluster{brokertest.NewCluster(t, 2).OnZooKeeper()}
		c.StartWith(0, broker.Config{Logger: slog.New(slog.NewTextHandler(&controllerLog, nil))})
		c.StartWith(1, broker.Config{Logger: slog.New(slog.NewTextHandler(&brokerLog, nil)), FS: faults})
		waittest.For(t, func() bool { return c.Controller().Cluster().Snapshot().IsLive(1) })
		faults.Add(faultfs.Rule{Path: "/full-", Err: syscall.ENOSPC})

		client := c.Controller().Dial()
		kafkatest.Do[*kmsg.CreateTopicsResponse](client, 7, kafkatest.CreateTopicsRequest(kafkatest.NewTopic("full", 5, 2)))
		waittest.For(t, func() bool { return slices.Equal(offlineNow(client, "full"), []int32{1}) })
		if got := controllerLog.String(); strings.Count(got, "broker cannot use") != 1 {
			t.Errorf("the controller has logged:\n%s", got)
		}
		for _, want := range []string{"until the cause is corrected", "partitions=5", syscall.ENOSPC.Error()} {
			if got := brokerLog.String(); !strings.Contains(got, want) {
				t.Errorf("the broker's log lacks %q:\n%s", want, got)
			}
		}
	})
}
