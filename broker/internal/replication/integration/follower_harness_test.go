package integration_test

import (
	"context"
	"log/slog"
	"path"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/jobs"
	"gregor/broker/internal/core/peers"
	"gregor/broker/internal/replication/follower"
	"gregor/broker/internal/replication/isr"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/config"
	"gregor/internal/meta"
	"gregor/log"
	"gregor/log/batch"
	"gregor/log/logdir"
	"gregor/log/vfs/crashfs"
	"gregor/log/vfs/faultfs"
)

const (
	self        = 7
	brokerEpoch = 99
)

// harness is a broker's replicas and fetchers on a disk in memory, with scripted leaders 1 and 2. It runs on a fake
// clock, so tests can assert exact waits.
type harness struct {
	*scriptedLeader // broker 1
	other           *scriptedLeader

	t        testing.TB
	disk     *crashfs.FS
	faults   *faultfs.FS
	dirs     *logdir.Set
	replicas *replica.Manager
	cluster  cluster.Cache
	fetchers *follower.Manager
	arbiter  arbiter
	keeper   currentMetadata
	room     spareRoom
	jobs     *jobs.Supervisor
	logged   kafkatest.LogBuffer
}

// arbiter stands in for the cluster's metadata.
type arbiter struct {
	unclean  atomic.Bool // the leader was elected uncleanly
	outdated atomic.Int32
}

func (a *arbiter) MayDiscard(context.Context, *replica.Partition, int32, int64) (bool, error) {
	return a.unclean.Load(), nil
}

func (a *arbiter) OutdateCopies(context.Context, logdir.TopicPartition, []int32) error {
	a.outdated.Add(1)
	return nil
}

// run runs a test with a new harness. Settings are alternating keys and values.
func run(t *testing.T, test func(h *harness), settings ...string) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) { test(newHarness(t, crashfs.New(), settings...)) })
}

func newHarness(t testing.TB, disk *crashfs.FS, settings ...string) *harness {
	h := &harness{t: t, scriptedLeader: newLeader(t), other: newLeader(t), disk: disk, faults: faultfs.New(disk)}
	conf, _, err := config.NewServer(config.Layer{Origin: "test", Values: pairs(settings)})
	h.must(err)
	current := func() *config.Server { return conf }
	logger := slog.New(slog.NewTextHandler(&h.logged, nil))
	h.jobs = jobs.NewSupervisor(logger)
	h.dirs, err = logdir.OpenSet(logdir.SetOptions{
		Dirs: []string{"/disk1", "/disk2"},
		Options: logdir.Options{FS: accountedFS{h.faults, &h.room}, BrokerID: self, Logger: logger,
			Replicated: func(logdir.TopicPartition) bool { return true }},
	})
	h.must(err)
	h.replicas = replica.NewManager(replica.NewCatalog(), current, logger)
	h.replicas.Connect(replica.Peers{
		Health:  func(int32) isr.Health { return isr.Healthy },
		Propose: func(*replica.Partition) {},
	})
	noConfig := func(context.Context, string) (map[string]string, error) { return map[string]string{}, nil }
	h.must(h.replicas.Open(context.Background(), self, h.dirs, noConfig, nil))
	h.announce(1, 2)
	h.fetchers = follower.New(follower.Config{
		NodeID:      self,
		BrokerEpoch: func() int64 { return brokerEpoch },
		Cluster:     &h.cluster,
		Dialer:      peers.Dialer{DialContext: dialer(h.scriptedLeader, h.other)},
		Dirs:        h.dirs,
		DiskAlarm:   replica.NewDiskAlarm(logger, "/disk1", time.Now),
		AdmitCopy:   func(*replica.Partition, int) error { return nil },
		Arbiter:     &h.arbiter,
		Keeper:      &h.keeper,
		Settings:    current,
		Jobs:        h.jobs,
		Logger:      logger,
	})
	h.replicas.Observe(h.fetchers.Observer())
	t.Cleanup(func() {
		h.fetchers.Stop()
		h.jobs.Stop()
		h.dirs.Abandon()
		if t.Failed() {
			t.Log(h.logged.String())
		}
	})
	return h
}

func pairs(keysAndValues []string) map[string]string {
	values := map[string]string{}
	for i := 0; i < len(keysAndValues); i += 2 {
		values[keysAndValues[i]] = keysAndValues[i+1]
	}
	return values
}

func (h *harness) must(err error) {
	h.t.Helper()
	if err != nil {
		h.t.Fatal(err)
	}
}

// announce makes these brokers the live ones. The port of each is its id.
func (h *harness) announce(ids ...int32) {
	s := &cluster.Snapshot{Self: self}
	for _, id := range ids {
		endpoint := meta.Endpoint{Listener: "PLAINTEXT", Protocol: "PLAINTEXT", Host: "leader", Port: id}
		node := meta.BrokerNode{Endpoints: []meta.Endpoint{endpoint}}
		s.Brokers = append(s.Brokers, cluster.Broker{ID: id, Node: node})
	}
	h.cluster.Set(s)
}

// idOf returns the id of a topic, which is its name. Topic "old" has none.
func idOf(topic string) (id [16]byte) {
	if topic != "old" {
		copy(id[:], topic)
	}
	return id
}

// update returns the controller's decision for the first n partitions of a topic.
func update(topic string, n int, leader, epoch int32, inSync ...int32) replica.Update {
	u := replica.Update{Name: topic, ID: idOf(topic), Lead: true, Partitions: map[int32]replica.PartitionUpdate{}}
	for i := range int32(n) {
		u.Partitions[i] = replica.PartitionUpdate{Partition: controller.Partition{
			Replicas: []int32{1, 2, self}, ISR: inSync, Leader: leader, LeaderEpoch: epoch, Version: epoch,
		}}
	}
	return u
}

func (h *harness) apply(updates ...replica.Update) {
	h.t.Helper()
	failed, err := h.replicas.Apply(h.t.Context(), updates)
	if h.must(err); len(failed) > 0 {
		h.t.Fatal(failed)
	}
}

// follow makes the broker follow partition 0 of a topic.
func (h *harness) follow(topic string, leader, epoch int32) {
	h.t.Helper()
	h.apply(update(topic, 1, leader, epoch, 1, 2, self))
}

// start follows topics under epoch 5 of broker 1, until a session with all of them is parked. It returns that fetch.
func (h *harness) start(topics ...string) *call {
	h.t.Helper()
	var updates []replica.Update
	for _, topic := range topics {
		updates = append(updates, update(topic, 1, 1, 5, 1, 2, self))
	}
	h.together(updates...)
	h.next().confirm()
	return h.expect("wait=500")
}

// together applies updates so that they all come before the first request.
func (h *harness) together(updates ...replica.Update) {
	h.t.Helper()
	h.announce()
	h.apply(updates...)
	synctest.Wait()
	h.announce(1, 2)
}

// fill gives topic "a" a log with the given batches, and leaves it without a leader.
func (h *harness) fill(high int64, batches ...[]byte) {
	h.t.Helper()
	h.follow("a", replica.NoLeader, 0)
	f := h.log("a").Follow(100)
	for _, b := range batches {
		_, err := f.Append(b, log.CopyOptions{})
		h.must(err)
	}
	h.must(h.log("a").Flush())
	h.must(f.SetHighWatermark(high))
}

func (h *harness) log(topic string) *log.Log {
	return h.replicas.Catalog().ByName(topic).Partition(0).Log
}

func (h *harness) wantOffsets(topic string, start, high, end int64) {
	h.t.Helper()
	synctest.Wait()
	l := h.log(topic)
	got := [3]int64{l.StartOffset(), l.HighWatermark(), l.EndOffset()}
	if want := [3]int64{start, high, end}; got != want {
		h.t.Fatalf("start, high watermark and end of %s are %v, want %v", topic, got, want)
	}
}

func (h *harness) wantStats(want follower.Stats) {
	h.t.Helper()
	synctest.Wait()
	if got := h.fetchers.Stats(); got != want {
		h.t.Fatalf("stats are %+v, want %+v", got, want)
	}
}

func (h *harness) wantLogged(text string, times int) {
	h.t.Helper()
	synctest.Wait()
	if got := strings.Count(h.logged.String(), text); got != times {
		h.t.Fatalf("%q was logged %d times, want %d", text, got, times)
	}
}

// disturbSyncs applies a rule to all syncs on the disk of a topic, until the returned function is called.
func (h *harness) disturbSyncs(topic string, rule faultfs.Rule) (remove func()) {
	rule.Path = path.Dir(h.log(topic).Dir())
	rule.Kind = faultfs.Sync
	removeSync := h.faults.Add(rule)
	rule.Kind = faultfs.SyncAll
	removeSyncAll := h.faults.Add(rule)
	return func() {
		removeSync()
		removeSyncAll()
	}
}

// stallSyncs blocks them until the returned function is called.
func (h *harness) stallSyncs(topic string) (release func()) {
	block := make(chan struct{})
	remove := h.disturbSyncs(topic, faultfs.Rule{Block: block})
	release = sync.OnceFunc(func() {
		remove() // the first matching rule decides, so this one would hide a later stall
		close(block)
	})
	h.t.Cleanup(release)
	return release
}

// records returns a batch with the offsets from base up to end.
func records(epoch int32, base, end int64) []byte {
	var b batch.Builder
	b.Reset(batch.Options{BaseOffset: base, LeaderEpoch: epoch})
	for range end - base {
		b.Append(time.Now().UnixMilli(), nil, []byte("value"))
	}
	encoded, err := b.Finish(nil)
	if err != nil {
		panic(err)
	}
	return encoded
}

// currentMetadata is a follower.Keeper that has no doubts.
type currentMetadata struct {
	onKeepTail func() // may be nil
}

func (*currentMetadata) KeepHead(*replica.Partition, int64) error { return nil }
func (*currentMetadata) MayRepeat(*replica.Partition, int32) bool { return false }
func (*currentMetadata) Repeated(*replica.Partition)              {}
func (*currentMetadata) Agrees(*replica.Partition)                {}

func (m *currentMetadata) KeepTail(*replica.Partition, int64) error {
	if m.onKeepTail != nil {
		m.onKeepTail()
	}
	return nil
}

func (a *arbiter) GiveWay(context.Context, *replica.Partition, int32) error { return nil }
