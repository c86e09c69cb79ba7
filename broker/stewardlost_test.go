package broker

import (
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/controller"
	"gregor/broker/internal/kafkatest"
	"gregor/broker/internal/replica"
	"gregor/broker/meta"
	"gregor/log/batch"
	"gregor/log/vfs"
	"gregor/log/vfs/faultfs"
)

// registers puts another broker into the tree, again when it is there.
func (b *testBroker) registers(other *testBroker) {
	b.t.Helper()
	path := meta.BrokerPath(other.nodeID)
	if b.exists(path) {
		if err := b.tree.Multi(b.t.Context(), meta.DeleteOp(path, meta.AnyVersion)); err != nil {
			b.t.Fatal(err)
		}
	}
	if err := b.tree.Multi(b.t.Context(), meta.CreateOp(path, other.node().Encode(), meta.Ephemeral)); err != nil {
		b.t.Fatal(err)
	}
}

// offlineNow is which replicas a client is told to be offline.
func offlineNow(c *kafkatest.Client, name string) []int32 {
	c.T.Helper()
	r := kmsg.NewPtrMetadataRequest()
	r.Topics = []kmsg.MetadataRequestTopic{{Topic: &name}}
	return kafkatest.Do[*kmsg.MetadataResponse](c, 9, r).Topics[0].Partitions[0].OfflineReplicas
}

// looksAt has the steward look at what somebody told it to.
func (s *steward) looksAt(t *testing.T, path string) {
	t.Helper()
	kafkatest.WaitFor(t, func() bool { return slices.Contains(s.asked(), path) })
	if err := s.lookAt(path); err != nil {
		t.Fatal(err)
	}
}

// TestLostReplicas: the log of a partition fails on another broker, which tells the controller. The partition is led by nobody, all are told so, and by that
// broker again when it is back.
func TestLostReplicas(t *testing.T) {
	id := strconv.Itoa(neighbour)
	faults := faultfs.New(vfs.OS())
	dir := t.TempDir()
	here, there := startShared(t, Config{}, t.TempDir()), startShared(t, Config{FS: faults}, dir, "broker.id", id)
	here.registers(there)
	s := here.seated()
	here.steward = s
	res, err := here.control.CreateTopics(t.Context(), []controller.NewTopic{{Name: "a", Partitions: -1, Replication: -1, Assignment: []controller.Assignment{
		{Partition: 0, Replicas: []int32{neighbour}}, {Partition: 1, Replicas: []int32{0}},
	}}}, false)
	if err != nil || res[0].Err != nil {
		t.Fatal(err, res[0].Err)
	}
	if err := s.lookAt(meta.TopicsPath); err != nil {
		t.Fatal(err)
	}
	seenBy := func(b *testBroker, want string) {
		t.Helper()
		c := b.dial()
		kafkatest.WaitFor(t, func() bool { return c.TopicMetadata("a") == want })
	}
	seenBy(there, "7:0:0 0:0:0")
	for _, kind := range []faultfs.Kind{faultfs.Sync, faultfs.SyncAll} {
		faults.Add(faultfs.Rule{Kind: kind, Err: syscall.EIO})
	}
	if got := there.dial().Produce("a", 0, kafkatest.Batch(t, batch.None, kafkatest.Record{Value: "x"})); got.ErrorCode != kerr.KafkaStorageError.Code {
		t.Fatalf("produced with code %d", got.ErrorCode)
	}
	event := meta.SequentialOp(meta.LogDirEventPrefix, meta.LogDirEvent{Broker: neighbour}.Encode())
	if err := here.tree.Multi(t.Context(), event); err != nil {
		t.Fatal(err)
	}
	if err := s.lookAt(meta.LogDirEventsPath); err != nil {
		t.Fatal(err)
	}
	s.looksAt(t, lostReplicas)
	leaderless := "-1:1:5 0:0:0"
	seenBy(here, leaderless)
	seenBy(there, leaderless)
	if got := offlineNow(here.dial(), "a"); !slices.Equal(got, []int32{neighbour}) {
		t.Errorf("replicas %v are offline", got)
	}
	if topics, err := here.control.LoadTopics(t.Context(), "a"); err != nil || topics[0].Partitions[0].Leader != replica.NoLeader || !slices.Equal(topics[0].Partitions[0].ISR, []int32{neighbour}) {
		t.Errorf("the tree has %+v, %v", topics, err)
	}
	s.looksAt(t, lostReplicas) // it is told of the new state and answers the same again
	seenBy(here, leaderless)

	there.abandon()
	if err := os.Remove(filepath.Join(dir, meta.FileName)); err != nil { // in which it would be a controller of its own
		t.Fatal(err)
	}
	there = startShared(t, Config{}, dir, "broker.id", id)
	here.registers(there)
	if err := s.lookAt(meta.BrokersPath); err != nil {
		t.Fatal(err)
	}
	seenBy(here, "7:2:0 0:0:0")
	seenBy(there, "7:2:0 0:0:0")
	if got := offlineNow(here.dial(), "a"); len(got) > 0 {
		t.Errorf("replicas %v are offline", got)
	}
	if got := there.dial().Produce("a", 0, kafkatest.Batch(t, batch.None, kafkatest.Record{Value: "x"})); got.ErrorCode != 0 {
		t.Errorf("produced with code %d", got.ErrorCode)
	}
}
