package broker

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/controller"
	"gregor/broker/internal/kafkatest"
	"gregor/broker/internal/replica"
	"gregor/broker/meta"
	"gregor/broker/peers"
	"gregor/log/batch"
	"gregor/log/vfs"
	"gregor/log/vfs/faultfs"
)

// gone says whether nothing knows a topic any more.
func gone(topic string, brokers ...*testBroker) func() bool {
	return func() bool {
		return !brokers[0].exists(meta.TopicPath(topic)) && !brokers[0].exists(meta.DeleteTopicPath(topic)) &&
			!slices.ContainsFunc(brokers, func(b *testBroker) bool { return b.catalog.ByName(topic) != nil })
	}
}

// TestNewControllerGoesOnWithDeletion: the seat is taken while topics are marked that another broker has, or knows.
func TestNewControllerGoesOnWithDeletion(t *testing.T) {
	here, there, s := withNeighbour(t)
	here.change(madeByTool("of-both", `"0":[7],"1":[0]`), madeByTool("own", `"0":[0]`))
	s.until(t, "one is led", there.has("of-both", "7:0:0 0:0:0"))
	s.until(t, "the other is too", there.has("own", "0:0:0"))
	here.mark("of-both")
	here.mark("own")
	here.control.Resign()
	s.look(meta.ControllerPath)
	s.until(t, "one is gone", gone("of-both", here, there))
	s.until(t, "the other is too", gone("own", here, there))
}

// TestMadeAndMarked: a tool makes a topic and has it deleted before the controller looks.
func TestMadeAndMarked(t *testing.T) {
	b := startShared(t, Config{}, t.TempDir())
	s := b.steers(b.tree)
	b.change(madeByTool("a", `"0":[0]`))
	b.mark("a")
	if err := s.lookAt(meta.DeleteTopicsPath); err != nil {
		t.Fatal(err)
	}
	s.until(t, "it is gone", gone("a", b))
}

// TestDeletionOfUnborn: topics are deleted of which some replicas, or all, never lived.
func TestDeletionOfUnborn(t *testing.T) {
	here, there, s := withNeighbour(t)
	here.change(madeByTool("none", `"0":[8]`), madeByTool("some", `"0":[8],"1":[7]`))
	s.until(t, "one is known", func() bool { return here.catalog.ByName("none") != nil })
	s.until(t, "the other is led", func() bool { return there.catalog.ByName("some") != nil })
	here.mark("none")
	here.mark("some")
	s.until(t, "one is gone", gone("none", here, there))
	s.until(t, "the other is too", gone("some", here, there))
}

// TestISRChangeOfLeavingTopic: a topic that is being deleted does not come back because its in-sync replicas changed.
func TestISRChangeOfLeavingTopic(t *testing.T) {
	here, there, s := withNeighbour(t)
	here.change(madeByTool("a", `"0":[7],"1":[0]`))
	s.until(t, "it is led", there.has("a", "7:0:0 0:0:0"))
	here.change(meta.DeleteOp(meta.BrokerPath(neighbour), meta.AnyVersion))
	s.until(t, "the neighbour has left", func() bool { return !here.cluster.Snapshot().IsLive(neighbour) })
	here.mark("a")
	s.until(t, "it leaves", func() bool { return here.catalog.ByName("a") == nil })
	here.change(meta.CreateOp(meta.ISRChangesPath+"/isr_change_0000000000", []byte(`{"version":1,"partitions":[{"topic":"a","partition":0}]}`), meta.Persistent))
	s.until(t, "the change was looked at", func() bool { return !here.exists(meta.ISRChangesPath + "/isr_change_0000000000") })
	if here.catalog.ByName("a") != nil {
		t.Error("it is back")
	}
	here.registers(there)
	s.until(t, "it is gone", gone("a", here, there))
}

// forgetful makes a change whose answer is lost.
type forgetful struct {
	meta.Tree
	lose string // path of an op that deletes
	then func()
}

func (f *forgetful) Multi(ctx context.Context, ops ...meta.Op) error {
	err := f.Tree.Multi(ctx, ops...)
	if err == nil && f.lose != "" && slices.ContainsFunc(ops, func(o meta.Op) bool { return o.Kind() == meta.OpDelete && o.Path() == f.lose }) {
		f.lose = ""
		f.then()
		return context.DeadlineExceeded
	}
	return err
}

// TestNewTopicOfDeletedName: the tree has forgotten a deleted topic, the answer is lost, and a tool makes another of that name before the next look.
func TestNewTopicOfDeletedName(t *testing.T) {
	b := startShared(t, Config{}, t.TempDir())
	tree := &forgetful{Tree: b.tree}
	s := b.steers(tree)
	b.change(madeByTool("a", `"0":[0]`))
	s.until(t, "it is led", b.has("a", "0:0:0"))
	first := b.catalog.ByName("a").ID
	tree.lose, tree.then = meta.TopicPath("a"), func() { b.change(madeByTool("a", `"0":[0],"1":[0]`)) }
	b.mark("a")
	s.until(t, "the next is led", b.has("a", "0:0:0 0:0:0"))
	if b.catalog.ByName("a").ID == first {
		t.Error("it has the id of the deleted one")
	}
}

// TestOnlyTheControllerDeletes: a client asks a broker that is not the controller any more to delete a topic that is marked already.
func TestOnlyTheControllerDeletes(t *testing.T) {
	dir := t.TempDir()
	b := startShared(t, Config{}, dir)
	b.dial().CreateTopic("a", 1)
	b.mark("a")
	b.control.Resign()
	if err := b.deleteTopics(t.Context(), []*replica.Topic{b.catalog.ByName("a")}); err == nil {
		t.Error("deleted")
	}
	if _, err := os.Stat(filepath.Join(dir, "a-0")); err != nil || b.catalog.ByName("a") == nil {
		t.Errorf("its data is gone: %v", err)
	}
}

// TestOldControllerLeavesMarks: a controller that has not heard yet that another has its seat takes nothing from that one.
func TestOldControllerLeavesMarks(t *testing.T) {
	b := startShared(t, Config{}, t.TempDir())
	s := b.seated()
	b.change(meta.SetOp(meta.ControllerEpochPath, meta.EncodeEpoch(9), meta.AnyVersion),
		meta.SequentialOp(meta.LogDirEventPrefix, meta.LogDirEvent{Broker: neighbour}.Encode()),
		meta.CreateOp(meta.ISRChangesPath+"/isr_change_0000000000", []byte(`{"version":1,"partitions":[{"topic":"new","partition":0}]}`), meta.Persistent),
		meta.CreateOp(meta.ReassignmentPath, []byte(`{"version":1,"partitions":[]}`), meta.Persistent))
	b.mark("new")
	for _, path := range []string{meta.DeleteTopicsPath, meta.ISRChangesPath, meta.LogDirEventsPath, meta.ReassignmentPath} {
		_ = s.lookAt(path) // which may fail
		left, err := b.tree.Children(t.Context(), path)
		if path != meta.ReassignmentPath && len(left) != 1 || err != nil {
			t.Errorf("%s: %v left, %v", path, left, err)
		}
	}
}

// TestSeatWithoutDirectory: the broker starts with a directory out of use and becomes the controller. A partition that may be in it is not begun anew elsewhere.
func TestSeatWithoutDirectory(t *testing.T) {
	base := t.TempDir()
	dirs := filepath.Join(base, "d1") + "," + filepath.Join(base, "d2")
	b := startShared(t, Config{}, dirs)
	c := b.dial()
	c.CreateTopic("a", 2)
	c.Produce("a", 1, kafkatest.Batch(t, batch.None, kafkatest.Record{Value: "x"}))
	b.stopClean()
	faults := faultfs.New(vfs.OS())
	faults.Add(faultfs.Rule{Path: filepath.Join(base, "d2"), Err: syscall.EIO})
	b = startShared(t, Config{FS: faults}, dirs)
	b.seated()
	if got := b.dial().Produce("a", 1, kafkatest.Batch(t, batch.None, kafkatest.Record{Value: "y"})); got.ErrorCode != kerr.KafkaStorageError.Code {
		t.Errorf("produced with code %d at offset %d", got.ErrorCode, got.BaseOffset)
	}
	if _, err := os.Stat(filepath.Join(base, "d1", "a-1")); !os.IsNotExist(err) {
		t.Errorf("the partition was made anew: %v", err)
	}
	b.abandon()
	b = startShared(t, Config{}, dirs)
	b.seated()
	if got := kafkatest.Values(t, b.dial().Fetch("a", 1, 0, 0).RecordBatches, 0); len(got) != 1 || got[0] != "x" {
		t.Errorf("when the directory is back: %v", got)
	}
}

// TestLateReplyOfOlderDeletion: the answer to a repeated order, for the topic before of that name, does not end the deletion of the next.
func TestLateReplyOfOlderDeletion(t *testing.T) {
	here := startShared(t, Config{}, t.TempDir())
	node := meta.BrokerNode{Endpoints: []meta.Endpoint{{Listener: "PLAINTEXT", Protocol: "PLAINTEXT", Host: "127.0.0.1", Port: 1}}} // does not answer
	if err := here.tree.Multi(t.Context(), meta.CreateOp(meta.BrokerPath(neighbour), node.Encode(), meta.Ephemeral)); err != nil {
		t.Fatal(err)
	}
	s := here.seated()
	here.steward = s
	var late func(peers.Stopped)
	for round := range 2 {
		res, err := here.createTopics(t.Context(), []controller.NewTopic{{Name: "a", Partitions: -1, Replication: -1, Assignment: []controller.Assignment{
			{Partition: 0, Replicas: []int32{neighbour}},
		}}}, false)
		if err != nil || res[0].Err != nil {
			t.Fatal(err, res[0].Err)
		}
		if err := here.deleteTopics(t.Context(), []*replica.Topic{here.catalog.ByName("a")}); err != nil {
			t.Fatal(err)
		}
		if round == 0 {
			late = s.stopped("a", res[0].Topic.ID) // of retryDeletions, as a third broker came
			s.stopped("a", res[0].Topic.ID)(peers.Stopped{Broker: neighbour})
		} else {
			late(peers.Stopped{Broker: neighbour})
		}
		if err := s.lookAt(meta.DeleteTopicsPath); err != nil {
			t.Fatal(err)
		}
	}
	if !here.exists(meta.TopicPath("a")) {
		t.Error("the tree has forgotten the second topic, whose replica is on the other broker")
	}
}
