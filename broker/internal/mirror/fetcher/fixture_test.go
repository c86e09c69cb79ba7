package fetcher

import (
	"bytes"
	"context"
	"log/slog"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/mirror/link"
	"gregor/broker/internal/replication/isr"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/config"
	"gregor/internal/protocol/mirrorapi"
	"gregor/internal/protocol/topickey"
	"gregor/log"
	"gregor/log/batch"
	"gregor/log/logdir"
	"gregor/log/vfs/crashfs"
)

// world is a leader with its disk in memory and a mock source, on a fake clock. The test plays the controller.
type world struct {
	t        *testing.T
	disk     *crashfs.FS
	dirs     *logdir.Set
	replicas *replica.Manager
	manager  *Manager
	led      controller.Partition

	// The lock of the source also guards the fields after it.
	mockSource
	state    link.Topic
	keys     map[string]string
	rate     int64
	outdated chan struct{}
	diskFull error
}

func inWorld(t *testing.T, partitions int, test func(*world)) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{t: t, disk: crashfs.New(), keys: map[string]string{}, outdated: make(chan struct{})}
		w.clusterID, w.topicID, w.fetchVersion = "source", [16]byte{7}, 17
		w.state = link.Topic{Link: "old", State: mirrorapi.Mirroring, SourceID: w.topicID, Since: time.Now().UnixMilli()}
		w.led = controller.Partition{Replicas: []int32{1}, ISR: []int32{1}, Leader: 1}
		for range partitions {
			w.logs = append(w.logs, new(sourceLog))
		}
		defer elapse(time.Second) // for fetches that the source has parked
		defer w.kill()
		test(w)
	})
}

func (w *world) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

func (w *world) locked(change func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	change()
}

// then makes a change, and gives the mirror time to react.
func (w *world) then(change func()) {
	w.locked(change)
	elapse(5 * time.Second)
}

func (w *world) readConfig(context.Context, string) (keys map[string]string, _ error) {
	w.locked(func() {
		keys = maps.Clone(w.keys)
		keys[topickey.Mirror] = w.state.String()
	})
	return keys, nil
}

func (w *world) boot() {
	layer, err := config.Settings("test", []string{"zookeeper.connect=unused:2181", "replica.lag.time.max.ms=3600000"})
	w.must(err)
	settings, _, err := config.NewServer(layer)
	w.must(err)
	w.dirs, err = logdir.OpenSet(logdir.SetOptions{
		Options: logdir.Options{FS: w.disk, BrokerID: 1}, Dirs: []string{"/data"}, MetadataDir: "/data",
	})
	w.must(err)
	logger := slog.New(slog.DiscardHandler)
	w.replicas = replica.NewManager(replica.NewCatalog(), func() *config.Server { return settings }, logger)
	w.replicas.Connect(replica.Peers{Health: func(int32) isr.Health { return isr.Healthy }, Propose: func(*replica.Partition) {}})
	w.must(w.replicas.Open(w.t.Context(), 1, w.dirs, w.readConfig, nil))
	w.manager = New(Config{
		Memory:  40 << 20,
		Catalog: w.replicas.Catalog(), Dial: w.dial, ReadConfig: w.readConfig, Logger: logger,
		Sync: context.Context.Err, NoteAppend: func(error) {}, StartsMoved: w.dirs.CheckpointStarts,
		Truncate: w.dirs.Truncate, UsesPoints: func(context.Context) (bool, error) { return false, nil },
		ReadPoint: func(context.Context, string, string) (link.Point, error) { return link.Point{}, nil },
		Source: func(context.Context, string) (s *link.Source, _ error) {
			w.locked(func() {
				s = &link.Source{ClusterID: "source", Servers: []string{"source:1"}, Rate: w.rate, Outdated: w.outdated}
			})
			return s, nil
		},
		Admit: func(*replica.Partition, int) (err error) {
			w.locked(func() { err = w.diskFull })
			return err
		},
	})
	w.replicas.Observe(w.manager.Observer())
	w.manager.Start()
	w.elect()
}

func (w *world) start() {
	w.boot()
	w.then(func() {})
}

func (w *world) kill() {
	w.manager.Stop()
	w.dirs.Abandon()
}

func (w *world) cutPower(random *rand.Rand) {
	w.disk = w.disk.CrashClone(random, crashfs.Random())
	w.kill()
	w.boot()
}

// elect gives all partitions the state in w.led, under a new leader epoch.
func (w *world) elect() {
	w.led.LeaderEpoch++
	w.led.Version++
	t := controller.Topic{Name: "t", ID: [16]byte{1}, Partitions: slices.Repeat([]controller.Partition{w.led}, len(w.logs))}
	failures, err := w.replicas.Apply(w.t.Context(), []replica.Update{replica.UpdateOf(&t)})
	if err != nil || len(failures) > 0 {
		w.t.Fatal(err, failures)
	}
}

func (w *world) setState(state mirrorapi.State) {
	w.locked(func() { w.state.State, w.state.Generation = state, w.state.Generation+1 })
	keys, _ := w.readConfig(w.t.Context(), "t")
	w.must(w.replicas.Configure(w.partition(0).Topic, keys))
}

// updateLink is called with mu held.
func (w *world) updateLink() {
	close(w.outdated)
	w.outdated = make(chan struct{})
}

func (w *world) partition(i int) *replica.Partition {
	return w.replicas.Catalog().ByName("t").Partitions()[i]
}

func (w *world) report(i int) link.PartitionReport { return w.manager.Report("old")[i] }

// stored returns the local batches that have records, with the source's epoch.
func (w *world) stored(i int) (all []byte) {
	l := w.partition(i).Log
	for offset := l.StartOffset(); offset < l.EndOffset(); {
		slice, err := l.Fetch(log.FetchRequest{Offset: offset, Limit: log.ToLogEnd, MinOne: true})
		w.must(err)
		b, err := slice.Detach()
		w.must(err)
		h, err := batch.ReadHeader(b)
		w.must(err)
		if batch.Stamp(b, h.BaseOffset, 1000); h.Count > 0 {
			all = append(all, b...)
		}
		offset = h.LastOffset() + 1
	}
	return all
}

// wantCopied checks that a partition is equal to the source's, and says so.
func (w *world) wantCopied(i int) {
	w.t.Helper()
	source, r, start := w.logs[i], w.report(i), w.partition(i).Log.StartOffset()
	if !r.Verified || r.Reason+r.Failure != "" || r.HighWatermark != source.end || r.LagMs != 0 || start != source.start {
		w.t.Fatalf("the source has offsets %d to %d; the copy starts at %d and reports %+v", source.start, source.end, start, r)
	}
	var want []byte
	for _, b := range source.batches {
		if e, _ := batch.ReadEntry(b); e.LastOffset >= source.start {
			want = append(want, b...)
		}
	}
	if got := w.stored(i); !bytes.Equal(got, want) {
		w.t.Fatalf("partition %d has %d bytes that differ from the source's %d", i, len(got), len(want))
	}
}

// wantHeld checks that partition 0 waits at an offset, without having failed.
func (w *world) wantHeld(end int64, reason string) {
	w.t.Helper()
	if r := w.report(0); r.End != end || r.Failure != "" || !strings.Contains(r.Reason, reason) {
		w.t.Fatalf("got %+v, want the end %d and the reason %q", r, end, reason)
	}
}

// elapse lets time pass on the fake clock of a world.
func elapse(d time.Duration) { time.Sleep(d) }
