package integration_test

import (
	"context"
	"slices"
	"sync"
	"testing"

	"gregor/broker"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/internal/meta"
	"gregor/internal/testkit/waittest"
)

// The configuration of a topic could not be read while its broker came back. The topic has a leader when it can.
func TestMendedTopicIsLed(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b := brokertest.StartPaused(t, broker.Config{}, t.TempDir())
		b.Change(brokertest.ToolTopic("a", `"0":[0]`), meta.CreateOp(meta.TopicConfigPath("a"), meta.EncodeConfig(nil), meta.Persistent))
		b.Until("it is led", b.Shows("a", "0:0:0"))
		state := meta.PartitionState{ControllerEpoch: 1, Leader: -1, LeaderEpoch: 1, ISR: []int32{0}} // by another controller, when this broker had left
		b.Change(meta.SetOp(meta.PartitionStatePath("a", 0), state.Encode(), meta.AnyVersion), meta.SetOp(meta.TopicConfigPath("a"), []byte("{"), meta.AnyVersion))
		b.Controller().Resign()
		b.Events().Notify(meta.ControllerPath)
		b.Until("the controller is elected again", b.Controller().Seated)
		b.Change(meta.SetOp(meta.TopicConfigPath("a"), meta.EncodeConfig(nil), meta.AnyVersion), brokertest.ConfigNotification("topics/a"))
		b.Until("it is led again", b.Shows("a", "0:2:0"))
	})
}

// A tool wrote the configuration of a new topic badly, and mends it.
func TestMendedConfigOfTopic(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b := brokertest.StartPaused(t, broker.Config{}, t.TempDir())
		b.Change(meta.CreateOp(meta.TopicConfigPath("a"), []byte("{"), meta.Persistent), brokertest.ToolTopic("a", `"0":[0]`))
		b.Until("it was looked at", func() bool { return slices.Contains(watchedTopics(b), "a") })
		b.Change(meta.SetOp(meta.TopicConfigPath("a"), meta.EncodeConfig(nil), meta.AnyVersion), brokertest.ConfigNotification("topics/a"))
		b.Until("it is led", b.Shows("a", "0:0:0"))
	})
}

// A broker that is not the controller is told to lead a topic whose configuration cannot be read. It does, and deletes
// nothing by it.
func TestMendedConfigElsewhere(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		here, there := withNeighbour(t)
		there.Change(meta.CreateOp(meta.TopicConfigPath("a"), []byte("{"), meta.Persistent)) // the two have trees of their own here
		here.Until("the neighbour lives", func() bool { return here.Cluster().Snapshot().IsLive(brokertest.Neighbour) })
		brokertest.Must(t, here.Tree().Multi(t.Context(), brokertest.ToolTopic("a", `"0":[7]`)))
		here.Until("it is led", there.Shows("a", "7:0:0"))
		if policy, set := there.Topic("a").Overrides()["cleanup.policy"]; !set || policy != "" {
			t.Errorf("its policy is %q, set: %v", policy, set)
		}
	})
}

// An old tool adds partitions to a topic while the controller writes its id.
func TestGrownWhileIdentified(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b := brokertest.StartPaused(t, broker.Config{}, t.TempDir())
		b.Session.Intercept(func(c brokertest.Call) error {
			if c.Writes(meta.TopicPath("a")) {
				b.Session.Intercept(nil)
				b.Change(meta.SetOp(meta.TopicPath("a"), []byte(`{"version":1,"partitions":{"0":[0],"1":[0]}}`), meta.AnyVersion))
			}
			return nil
		})
		b.Change(brokertest.ToolTopic("a", `"0":[0]`))
		b.Until("both partitions are led", b.Shows("a", "0:0:0 0:0:0"))
	})
}

// watchedTree knows which nodes are watched.
type watchedTree struct {
	meta.Tree
	mu      sync.Mutex
	watched map[string]int
}

func (w *watchedTree) Watch(ctx context.Context, path string) (<-chan meta.Event, error) {
	w.count(path, 1)
	context.AfterFunc(ctx, func() { w.count(path, -1) })
	return w.Tree.Watch(ctx, path)
}

func (w *watchedTree) count(path string, n int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.watched[path] += n
}

func (w *watchedTree) of(path string) int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.watched[path]
}

// Topics come and go under the same name. Each is watched once while it is there, whoever deletes it, also when it
// cannot be read.
func TestWatchesOfTopicsEnd(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		server := brokertest.NewZooKeeper(t)
		tree := &watchedTree{Tree: server.Tree, watched: map[string]int{}}
		server.Tree = tree
		b := brokertest.StartPausedOn(t, server.Session(), broker.Config{}, t.TempDir())
		path := meta.TopicPath("a")
		watched := func(want int) {
			t.Helper()
			brokertest.Must(t, b.HandleEvent(meta.TopicsPath))
			brokertest.Must(t, b.HandleEvent(path))
			waittest.Until(t, func() error { return waittest.Equal(tree.of(path), want) })
		}
		for range 3 {
			b.Dial().CreateTopic("a", 1)
			watched(1)
			b.DeleteTopic("a")
			watched(0)
		}
		b.Change(meta.CreateOp(path, []byte("{"), meta.Persistent))
		watched(1)
		b.Change(meta.SetOp(path, []byte(`{"version":1,"partitions":{"0":[0]}}`), meta.AnyVersion))
		awaitEvent(b, path)
		if got := b.Dial().TopicMetadata("a"); got != "0:0:0" {
			t.Errorf("topic is %s", got)
		}
		b.MarkForDeletion("a")
		brokertest.Must(t, b.HandleEvent(meta.DeleteTopicsPath))
		watched(0)
	})
}
