package replica_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/replication/isr"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/config"
	"gregor/log"
	"gregor/log/batch"
	"gregor/log/logdir"
	"gregor/log/vfs/crashfs"
	"gregor/log/vfs/faultfs"
)

// self is the id of the broker under test.
const self = 1

// node is a Manager on two disks in memory. The test plays the controller and the other brokers.
type node struct {
	*replica.Manager
	t          *testing.T
	fs         *faultfs.FS
	dirs       *logdir.Set
	settings   *config.Server
	readConfig replica.ConfigReader

	mu     sync.Mutex
	events []string
}

// onSingleBroker runs a test on a fake clock, with a broker that has no cluster.
func onSingleBroker(t *testing.T, test func(*testing.T, *node)) {
	synctest.Test(t, func(t *testing.T) {
		n := &node{t: t, fs: faultfs.New(crashfs.New())}
		n.readConfig = func(context.Context, string) (map[string]string, error) { return map[string]string{}, nil }
		n.setSettings()
		n.start()
		defer func() { n.dirs.Abandon() }()
		test(t, n)
	})
}

// inCluster is like onSingleBroker, for a broker whose peers are all healthy.
func inCluster(t *testing.T, test func(*testing.T, *node)) {
	onSingleBroker(t, func(t *testing.T, n *node) {
		n.setSettings("zookeeper.connect=unused:2181")
		n.start()
		test(t, n)
	})
}

func (n *node) peers() replica.Peers {
	return replica.Peers{
		Health:  func(int32) isr.Health { return isr.Healthy },
		Propose: func(p *replica.Partition) { n.record("propose %s", p.ID()) },
	}
}

func (n *node) currentSettings() *config.Server { return n.settings }

func (n *node) setSettings(pairs ...string) {
	layer, err := config.Settings("test", pairs)
	must(n.t, err)
	n.settings, _, err = config.NewServer(layer)
	must(n.t, err)
}

// start opens the directories, after a clean stop if they are open, and a new Manager with the stored topics.
func (n *node) start(stored ...controller.Topic) {
	n.t.Helper()
	if n.dirs != nil {
		must(n.t, n.dirs.Close())
	}
	var err error
	n.dirs, err = logdir.OpenSet(logdir.SetOptions{
		Options: logdir.Options{FS: n.fs, BrokerID: self}, Dirs: []string{"/a", "/b"}, MetadataDir: "/a",
	})
	must(n.t, err)
	n.Manager = replica.NewManager(replica.NewCatalog(), n.currentSettings, slog.New(slog.DiscardHandler))
	read := func(ctx context.Context, topic string) (map[string]string, error) { return n.readConfig(ctx, topic) }
	if n.settings.InCluster() {
		n.Connect(n.peers())
	}
	must(n.t, n.Open(n.t.Context(), self, n.dirs, read, stored))
}

func (n *node) record(format string, args ...any) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.events = append(n.events, fmt.Sprintf(format, args...))
}

// wantEvents checks all that was recorded since the last call.
func (n *node) wantEvents(want ...string) {
	n.t.Helper()
	n.mu.Lock()
	defer n.mu.Unlock()
	if !slices.Equal(n.events, want) {
		n.t.Errorf("got the events %q, want %q", n.events, want)
	}
	n.events = nil
}

// topic returns a stored topic whose id consists of one byte.
func topic(name string, id byte, partitions ...controller.Partition) controller.Topic {
	return controller.Topic{Name: name, ID: [16]byte{id}, Partitions: partitions, Config: map[string]string{}}
}

// alone is the state of a partition whose only replica is on the given broker.
func alone(broker int32) controller.Partition {
	return controller.Partition{Replicas: []int32{broker}, ISR: []int32{broker}, Leader: broker}
}

// state is the state of a partition on brokers 1, 2 and 3. Each leader epoch leaves room for changes of the ISR.
func state(leader, epoch int32, inSync ...int32) controller.Partition {
	return controller.Partition{
		Replicas: []int32{1, 2, 3}, ISR: inSync, Leader: leader, LeaderEpoch: epoch, Version: 10 * epoch,
	}
}

func (n *node) apply(updates ...replica.Update) replica.Failures {
	n.t.Helper()
	failures, err := n.Apply(n.t.Context(), updates)
	must(n.t, err)
	return failures
}

// leaderAndISR gives partition t-0 a state as that request does, and returns the partition.
func (n *node) leaderAndISR(s controller.Partition) *replica.Partition { return n.update(s, true) }

// updateMetadata is like leaderAndISR, for the request that is only meant for clients.
func (n *node) updateMetadata(s controller.Partition) *replica.Partition { return n.update(s, false) }

func (n *node) update(s controller.Partition, lead bool) *replica.Partition {
	n.t.Helper()
	u := replica.UpdateOf(new(topic("t", 1, s)))
	u.Lead = lead
	if failures := n.apply(u); len(failures) > 0 {
		n.t.Fatal(failures)
	}
	return n.partition("t", 0)
}

func (n *node) partition(topic string, index int32) *replica.Partition {
	n.t.Helper()
	t := n.Catalog().ByName(topic)
	if t == nil || t.Partition(index) == nil {
		n.t.Fatalf("the catalog lacks %s-%d", topic, index)
	}
	return t.Partition(index)
}

func (n *node) hasDirectory(topic string, index int32) bool {
	_, found := n.dirs.Get(logdir.TopicPartition{Topic: topic, Partition: index})
	return found
}

func (n *node) setMinISR(p *replica.Partition, size int) {
	must(n.t, n.Configure(p.Topic, map[string]string{"min.insync.replicas": fmt.Sprint(size)}))
}

func oneRecord(offset int64, epoch int32) []byte {
	var b batch.Builder
	b.Reset(batch.Options{BaseOffset: offset, LeaderEpoch: epoch})
	b.Append(time.Now().UnixMilli(), nil, []byte("v"))
	records, _ := b.Finish(nil) // nothing is compressed
	return records
}

func tryAppend(p *replica.Partition) (log.Appended, error) {
	records := oneRecord(0, -1)
	header, _ := batch.ReadHeader(records)
	return p.Log.Append(records, header, log.AppendOptions{LeaderEpoch: p.LeaderEpoch()})
}

// write appends one record and returns when the local disk has synced it, or cannot go on.
func (n *node) write(p *replica.Partition) log.Appended {
	n.t.Helper()
	a, err := tryAppend(p)
	must(n.t, err)
	synctest.Wait()
	return a
}

// holdSyncs makes the disks hang until release is called.
func (n *node) holdSyncs() (release func()) {
	held := make(chan struct{})
	n.fs.Add(faultfs.Rule{Kind: faultfs.Sync, Block: held})
	n.fs.Add(faultfs.Rule{Kind: faultfs.SyncAll, Block: held})
	return func() {
		close(held)
		synctest.Wait()
	}
}

func claim(follower, epoch int32, offset int64) isr.Fetch {
	return isr.Fetch{Replica: follower, BrokerEpoch: isr.Unknown, LeaderEpoch: epoch, Offset: offset}
}

// fetch lets followers fetch from an offset under the current leader epoch.
func (n *node) fetch(p *replica.Partition, offset int64, followers ...int32) {
	n.t.Helper()
	for _, id := range followers {
		must(n.t, p.NoteFetch(claim(id, p.LeaderEpoch(), offset), time.Now()))
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func want[T comparable](t *testing.T, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("%s: got %v, want %v", what, got, want)
	}
}

func wantIDs(t *testing.T, what string, got []int32, want ...int32) {
	t.Helper()
	if !slices.Equal(got, want) {
		t.Errorf("%s: got %v, want %v", what, got, want)
	}
}

// wantError checks that err wraps target, or is nil if target is, and that it contains the texts.
func wantError(t *testing.T, what string, err, target error, texts ...string) {
	t.Helper()
	if !errors.Is(err, target) {
		t.Fatalf("%s: got the error %v, want %v", what, err, target)
	}
	for _, text := range texts {
		if !strings.Contains(err.Error(), text) {
			t.Errorf("%s: the error %q lacks %q", what, err, text)
		}
	}
}
