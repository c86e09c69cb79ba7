package integration_test

import (
	"cmp"
	"context"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"gregor/broker"
	"gregor/broker/internal/controlplane/topics"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/internal/meta"
)

// gone says whether nothing knows a topic any more.
func gone(topic string, brokers ...*brokertest.Broker) func() bool {
	return func() bool {
		return !brokers[0].Exists(meta.TopicPath(topic)) && !brokers[0].Exists(meta.DeleteTopicPath(topic)) &&
			!slices.ContainsFunc(brokers, func(b *brokertest.Broker) bool { return b.Topic(topic) != nil })
	}
}

// TestNewControllerFindsMarkedTopic becomes the controller while a topic that is served here is marked: it is deleted
// if delete.topic.enable says so, or else served on.
func TestNewControllerFindsMarkedTopic(t *testing.T) {
	for _, enabled := range []string{"true", "false"} {
		brokertest.Subtest(t, "delete.topic.enable="+enabled, func(t testing.TB) {
			dir := t.TempDir()
			b := brokertest.StartPaused(t, broker.Config{}, dir, "delete.topic.enable", enabled)
			b.Dial().CreateTopic("a", 2)
			b.MarkForDeletion("a")
			b.Reelect()
			brokertest.Must(t, b.HandleEvent(meta.DeleteTopicsPath))
			kept := enabled == "false"
			if b.Exists(meta.DeleteTopicPath("a")) {
				t.Error("it is marked still")
			}
			if b.Exists(meta.TopicPath("a")) != kept {
				t.Errorf("in the tree: %v", !kept)
			}
			if (b.Topic("a") != nil) != kept {
				t.Errorf("in the catalog: %v", !kept)
			}
			if _, err := os.Stat(filepath.Join(dir, "a-1")); (err == nil) != kept {
				t.Errorf("its directory: %v", err)
			}
		})
	}
}

// The controller is elected while topics are marked that another broker has, or knows.
func TestNewControllerGoesOnWithDeletion(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		here, there := withNeighbour(t)
		here.Change(brokertest.ToolTopic("of-both", `"0":[7],"1":[0]`), brokertest.ToolTopic("own", `"0":[0]`))
		here.Until("one is led", there.Shows("of-both", "7:0:0 0:0:0"))
		here.Until("the other is too", there.Shows("own", "0:0:0"))
		here.MarkForDeletion("of-both")
		here.MarkForDeletion("own")
		here.Controller().Resign()
		here.Events().Notify(meta.ControllerPath)
		here.Until("one is gone", gone("of-both", here.Broker, there))
		here.Until("the other is too", gone("own", here.Broker, there))
	})
}

// A tool makes a topic and has it deleted before the controller looks.
func TestMadeAndMarked(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b := brokertest.StartPaused(t, broker.Config{}, t.TempDir())
		b.Change(brokertest.ToolTopic("a", `"0":[0]`))
		b.MarkForDeletion("a")
		brokertest.Must(t, b.HandleEvent(meta.DeleteTopicsPath))
		b.Until("it is gone", gone("a", b.Broker))
	})
}

// Topics are deleted of which some replicas, or all, never lived.
func TestDeletionOfUnborn(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		here, there := withNeighbour(t)
		here.Change(brokertest.ToolTopic("none", `"0":[8]`), brokertest.ToolTopic("some", `"0":[8],"1":[7]`))
		here.Until("one is known", func() bool { return here.Topic("none") != nil })
		here.Until("the other is led", func() bool { return there.Topic("some") != nil })
		here.MarkForDeletion("none")
		here.MarkForDeletion("some")
		here.Until("one is gone", gone("none", here.Broker, there))
		here.Until("the other is too", gone("some", here.Broker, there))
	})
}

// A topic that is being deleted does not come back because its in-sync replicas changed.
func TestISRChangeOfLeavingTopic(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		here, there := withNeighbour(t)
		here.Change(brokertest.ToolTopic("a", `"0":[7],"1":[0]`))
		here.Until("it is led", there.Shows("a", "7:0:0 0:0:0"))
		here.Change(meta.DeleteOp(meta.BrokerPath(brokertest.Neighbour), meta.AnyVersion))
		here.Until("the neighbour has left", func() bool { return !here.Cluster().Snapshot().IsLive(brokertest.Neighbour) })
		here.MarkForDeletion("a")
		here.Until("it leaves", func() bool { return here.Topic("a") == nil })
		here.Change(meta.CreateOp(meta.ISRChangesPath+"/isr_change_0000000000", []byte(`{"version":1,"partitions":[{"topic":"a","partition":0}]}`), meta.Persistent))
		here.Until("the change was looked at", func() bool { return !here.Exists(meta.ISRChangesPath + "/isr_change_0000000000") })
		if here.Topic("a") != nil {
			t.Error("it is back")
		}
		register(here, there)
		here.Until("it is gone", gone("a", here.Broker, there))
	})
}

// The tree has forgotten a deleted topic, the answer is lost, and a tool makes another of that name before the next
// event.
func TestNewTopicOfDeletedName(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b := brokertest.StartPaused(t, broker.Config{}, t.TempDir())
		b.Change(brokertest.ToolTopic("a", `"0":[0]`))
		b.Until("it is led", b.Shows("a", "0:0:0"))
		first := b.Topic("a").ID
		b.Session.Intercept(func(c brokertest.Call) error {
			if !c.Writes(meta.TopicPath("a")) {
				return nil
			}
			b.Session.Intercept(nil)
			b.Change(c.Ops...)
			b.Change(brokertest.ToolTopic("a", `"0":[0],"1":[0]`))
			return context.DeadlineExceeded
		})
		b.MarkForDeletion("a")
		b.Until("the next is led", b.Shows("a", "0:0:0 0:0:0"))
		if b.Topic("a").ID == first {
			t.Error("it has the id of the deleted one")
		}
	})
}

// A controller that has not heard yet that another has its role takes nothing from that one.
func TestOldControllerLeavesMarks(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b := brokertest.StartPaused(t, broker.Config{}, t.TempDir())
		b.Reelect()
		b.Change(meta.SetOp(meta.ControllerEpochPath, meta.EncodeEpoch(9), meta.AnyVersion),
			meta.SequentialOp(meta.LogDirEventPrefix, meta.LogDirEvent{Broker: brokertest.Neighbour}.Encode()),
			meta.CreateOp(meta.ISRChangesPath+"/isr_change_0000000000", []byte(`{"version":1,"partitions":[{"topic":"new","partition":0}]}`), meta.Persistent),
			meta.CreateOp(meta.ReassignmentPath, []byte(`{"version":1,"partitions":[]}`), meta.Persistent))
		b.MarkForDeletion("new")
		for _, path := range []string{meta.DeleteTopicsPath, meta.ISRChangesPath, meta.LogDirEventsPath, meta.ReassignmentPath} {
			_ = b.HandleEvent(path) // which may fail
			left, err := b.Tree().Children(t.Context(), path)
			if path != meta.ReassignmentPath && len(left) != 1 || err != nil {
				t.Errorf("%s: %v left, %v", path, left, err)
			}
		}
	})
}

// A late response about an earlier topic of the same name does not finish the deletion of the next.
func TestLateReplyOfOlderDeletion(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b := brokertest.StartPaused(t, broker.Config{}, t.TempDir())
		b.Change(brokertest.UnreachableBroker(brokertest.Neighbour))
		var first [16]byte
		for round := range 2 {
			b.Change(brokertest.ToolTopic("a", `"0":[7]`))
			b.Until("it is led", b.Shows("a", "7:0:0"))
			first = cmp.Or(first, b.Topic("a").ID)
			b.DeleteTopic("a")
			brokertest.Part[*topics.Admin](b.Broker).ReplicasDeleted("a", first, brokertest.Neighbour)
			brokertest.Must(t, b.HandleEvent(meta.DeleteTopicsPath))
			if got := b.Exists(meta.TopicPath("a")); got != (round == 1) {
				t.Fatalf("round %d: the topic is in the tree: %v", round, got)
			}
		}
	})
}
