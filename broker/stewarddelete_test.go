package broker

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"gregor/broker/controller"
	"gregor/broker/internal/cluster"
	"gregor/broker/internal/kafkatest"
	"gregor/broker/internal/replica"
	"gregor/broker/meta"
)

// localShared is a broker's own tree as one that others change too.
type localShared struct{ meta.Tree }

// Expired never happens.
func (localShared) Expired() <-chan struct{} { return nil }

// Reconnected never happens.
func (localShared) Reconnected() <-chan struct{} { return nil }

// SessionTimeout is the default of zookeeper.session.timeout.ms.
func (localShared) SessionTimeout() time.Duration { return 18 * time.Second }

// Sync: whatever was written is read.
func (localShared) Sync(context.Context) error { return nil }

// Owns: there is no other session.
func (l localShared) Owns(ctx context.Context, path string) (bool, error) {
	_, _, err := l.Get(ctx, path)
	return err == nil, err
}

// seated has the test be the steward of a broker that is the controller. Its goroutine does not run: the test looks.
func (b *testBroker) seated() *steward {
	b.t.Helper()
	s := newSteward(b.Broker, localShared{b.tree})
	b.t.Cleanup(s.close)
	b.admin.Lock()
	defer b.admin.Unlock()
	if err := s.takeSeat(b.t.Context()); err != nil {
		b.t.Fatal(err)
	}
	return s
}

// mark marks a topic for deletion, as tools do.
func (b *testBroker) mark(name string) {
	b.t.Helper()
	if err := b.tree.Multi(b.t.Context(), meta.CreateOp(meta.DeleteTopicPath(name), nil, meta.Persistent)); err != nil {
		b.t.Fatal(err)
	}
}

func (b *testBroker) exists(path string) bool {
	b.t.Helper()
	_, _, err := b.tree.Get(b.t.Context(), path)
	if err != nil && !isNoNode(err) {
		b.t.Fatal(err)
	}
	return err == nil
}

// TestNewControllerFindsMarkedTopic takes the seat while a topic that is served here is marked: it is deleted if delete.topic.enable says so, or else
// served on.
func TestNewControllerFindsMarkedTopic(t *testing.T) {
	for _, enabled := range []string{"true", "false"} {
		t.Run("delete.topic.enable="+enabled, func(t *testing.T) {
			dir := t.TempDir()
			b := startShared(t, Config{}, dir, "delete.topic.enable", enabled)
			b.dial().CreateTopic("a", 2)
			b.mark("a")
			s := b.seated()
			if err := s.followDeletions(t.Context()); err != nil {
				t.Fatal(err)
			}
			kept := enabled == "false"
			if b.exists(meta.DeleteTopicPath("a")) {
				t.Error("it is marked still")
			}
			if b.exists(meta.TopicPath("a")) != kept {
				t.Errorf("in the tree: %v", !kept)
			}
			if (b.catalog.ByName("a") != nil) != kept {
				t.Errorf("in the catalog: %v", !kept)
			}
			if _, err := os.Stat(filepath.Join(dir, "a-1")); (err == nil) != kept {
				t.Errorf("its directory: %v", err)
			}
		})
	}
}

// TestDeletionSparesOlderTopic: a directory that belongs to an older topic of the name was not taken for the topic's, and does not go with it.
func TestDeletionSparesOlderTopic(t *testing.T) {
	dir := t.TempDir()
	b := startBroker(t, dir)
	b.dial().CreateTopic("a", 2)
	b.stopClean()
	older := filepath.Join(dir, "a-0")
	if err := os.WriteFile(filepath.Join(older, "partition.metadata"), []byte("version: 0\ntopic_id: kALPolkCTO2ScoCqTgFPoQ"), 0o644); err != nil {
		t.Fatal(err)
	}
	b = startBroker(t, dir)
	if err := b.deleteTopics(t.Context(), []*replica.Topic{b.catalog.ByName("a")}); err != nil {
		t.Fatal(err)
	}
	if b.exists(meta.TopicPath("a")) {
		t.Error("the topic is in the tree still")
	}
	if _, err := os.Stat(filepath.Join(older, "partition.metadata")); err != nil {
		t.Error(err)
	}
	if _, err := os.Stat(filepath.Join(dir, "a-1")); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the topic's own directory: %v", err)
	}
}

// TestLeaderOfLostAnswer: a change of leaders that was made although its answer was lost is made known by the next look.
func TestLeaderOfLostAnswer(t *testing.T) {
	b := startShared(t, Config{}, t.TempDir())
	b.dial().CreateTopic("a", 1)
	s := b.seated()
	topics, err := b.control.LoadTopics(t.Context(), "a")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := b.control.ElectLeaders(t.Context(), topics, nil, nil); err != nil {
		t.Fatal(err)
	}
	b.cluster.Set(&cluster.Snapshot{Self: b.nodeID, Controller: b.nodeID}) // as before this broker was seen
	if _, err := b.control.ElectLeaders(t.Context(), topics, []int32{b.nodeID}, nil); err != nil {
		t.Fatal(err)
	}
	if err := s.followBrokers(t.Context()); err != nil {
		t.Fatal(err)
	}
	if got, want := b.catalog.ByName("a").Partition(0).LeaderEpoch(), topics[0].Partitions[0].LeaderEpoch; got != want {
		t.Errorf("leader epoch %d is known, the tree has %d", got, want)
	}
}

// hearingTree sets its watches at once.
type hearingTree struct{ sharedTree }

func (hearingTree) Watch(ctx context.Context, _ string) (<-chan meta.Event, error) {
	events := make(chan meta.Event)
	context.AfterFunc(ctx, func() { close(events) })
	return events, nil
}

// TestUnregisteredControllerStands: a controller whose session ended unnoticed, as after it stood still, finds everybody alive but itself. It must not
// make leaderless what it leads.
func TestUnregisteredControllerStands(t *testing.T) {
	b := startShared(t, Config{}, t.TempDir())
	b.dial().CreateTopic("a", 1)
	s := b.seated()
	if err := b.tree.Multi(t.Context(), meta.DeleteOp(meta.BrokerPath(b.nodeID), meta.AnyVersion)); err != nil {
		t.Fatal(err)
	}
	if err := s.followBrokers(t.Context()); !errors.Is(err, errNotRegistered) {
		t.Errorf("followed with %v", err)
	}
	if p := b.catalog.ByName("a").Partition(0); !p.Leadership().IsLeader || !b.cluster.Snapshot().IsLive(b.nodeID) {
		t.Error("its own partition has no leader")
	}
}

// watchedTree knows which nodes are watched.
type watchedTree struct {
	sharedTree
	mu      sync.Mutex
	watched map[string]int
}

func (w *watchedTree) Watch(ctx context.Context, path string) (<-chan meta.Event, error) {
	w.count(path, 1)
	context.AfterFunc(ctx, func() { w.count(path, -1) })
	return w.sharedTree.Watch(ctx, path)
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

// TestWatchesOfTopicsEnd: topics come and go under the same name. Each is watched once while it is there, whoever deletes it, also when it cannot be read.
func TestWatchesOfTopicsEnd(t *testing.T) {
	b := startShared(t, Config{}, t.TempDir())
	conf := b.controllerConfig(b.dir)
	conf.Shared = true // nodes may be broken
	var err error
	if b.control, err = controller.Open(t.Context(), b.tree, conf); err != nil {
		t.Fatal(err)
	}
	if _, err := b.control.Elect(t.Context()); err != nil {
		t.Fatal(err)
	}
	s := b.seated()
	tree := &watchedTree{sharedTree: s.tree, watched: map[string]int{}}
	s.tree, b.steward = tree, s
	path := meta.TopicPath("a")
	watched := func(want int) {
		t.Helper()
		if err := s.lookAt(meta.TopicsPath); err != nil {
			t.Fatal(err)
		}
		if err := s.lookAt(path); err != nil {
			t.Fatal(err)
		}
		kafkatest.WaitFor(t, func() bool { return tree.of(path) == want })
	}
	for range 3 {
		if _, err := b.createTopics(t.Context(), []controller.NewTopic{{Name: "a", Partitions: 1, Replication: 1}}, false); err != nil {
			t.Fatal(err)
		}
		watched(1)
		if err := b.deleteTopics(t.Context(), []*replica.Topic{b.catalog.ByName("a")}); err != nil {
			t.Fatal(err)
		}
		watched(0)
	}
	change := func(ops ...meta.Op) {
		t.Helper()
		if err := b.tree.Multi(t.Context(), ops...); err != nil {
			t.Fatal(err)
		}
	}
	change(meta.CreateOp(path, []byte("{"), meta.Persistent))
	watched(1)
	change(meta.SetOp(path, []byte(`{"version":1,"partitions":{"0":[0]}}`), meta.AnyVersion))
	s.looksAt(t, path)
	if got := b.dial().TopicMetadata("a"); got != "0:0:0" {
		t.Errorf("topic is %s", got)
	}
	b.mark("a")
	if err := s.lookAt(meta.DeleteTopicsPath); err != nil {
		t.Fatal(err)
	}
	watched(0)
}
