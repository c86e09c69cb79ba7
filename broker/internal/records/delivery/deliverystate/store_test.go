package deliverystate

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/coordinator"
	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/jobs"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/config"
	"gregor/internal/meta"
	"gregor/log/logdir"
	"gregor/log/vfs/crashfs"
	"gregor/log/vfs/faultfs"
)

// fixture is a Store on a disk in memory. It is also the metadata tree, in which only topics can be read.
type fixture struct {
	meta.Tree
	t        *testing.T
	store    *Store
	fs       *faultfs.FS
	dirs     *logdir.Set
	replicas *replica.Manager
	topics   []controller.Topic // in the metadata
	treeErr  error
	key      Key // of the only partition of the topic jobs
}

func withStore(t *testing.T, test func(*testing.T, *fixture)) {
	synctest.Test(t, func(t *testing.T) {
		f := &fixture{t: t, fs: faultfs.New(crashfs.New()), topics: []controller.Topic{topic("jobs", 1)}}
		f.start(f.topics)
		defer f.stop()
		f.key = KeyOf(f.replicas.Catalog().ByName("jobs").Partition(0))
		test(t, f)
	})
}

func topic(name string, id byte) controller.Topic {
	return controller.Topic{Name: name, ID: [16]byte{id}, Partitions: []controller.Partition{
		{Replicas: []int32{0}, ISR: []int32{0}},
	}}
}

func (f *fixture) Get(_ context.Context, path string) ([]byte, int32, error) {
	if f.treeErr != nil {
		return nil, 0, f.treeErr
	}
	for _, t := range f.topics {
		if path == meta.TopicPath(t.Name) {
			return meta.TopicNode{ID: t.ID, Replicas: meta.Replicas{0: {0}}}.Encode(), 0, nil
		}
	}
	return nil, 0, meta.ErrNoNode
}

// start starts a broker that knows the given topics, and returns when the Store has loaded.
func (f *fixture) start(known []controller.Topic) {
	settings, _, err := config.NewServer()
	f.must(err)
	f.dirs, err = logdir.OpenSet(logdir.SetOptions{Options: logdir.Options{FS: f.fs}, Dirs: []string{"/data"}})
	f.must(err)
	logger := slog.New(slog.DiscardHandler)
	f.replicas = replica.NewManager(replica.NewCatalog(), func() *config.Server { return settings }, logger)
	f.must(f.replicas.Open(context.Background(), 0, f.dirs, nil, known))
	live := new(cluster.Cache)
	live.Set(&cluster.Snapshot{Brokers: []cluster.Broker{{ID: 0}}})
	questions := relay.New(relay.Config{Cluster: live, Listener: func() (string, net.Addr) { return "", nil }})
	f.store = New(Config{
		Config: coordinator.Config{
			Jobs:    jobs.NewSupervisor(slog.New(slog.DiscardHandler)),
			Catalog: f.replicas.Catalog(), Logger: logger, Now: time.Now, Earliest: time.Now, AwaitClock: func() {},
			CreateTopic:    f.createTopic,
			PartitionCount: func(context.Context, string) (int, error) { return 1, nil },
		},
		Settings: settings, Metadata: f,
		Self: func() relay.Caller { return questions.NewCaller(api.Principal{}, netip.AddrPort{}) },
	})
	f.replicas.Observe(f.store.Observer())
	synctest.Wait()
}

func (f *fixture) createTopic(_ context.Context, t controller.NewTopic) error {
	f.topics = append(f.topics, topic(t.Name, 99))
	defer synctest.Wait() // for the load
	return f.replicas.Create(f.topics[len(f.topics)-1:])
}

func (f *fixture) stop() {
	f.store.Stop()
	f.dirs.Abandon()
}

func (f *fixture) restart(known []controller.Topic) {
	f.stop()
	f.start(known)
}

func (f *fixture) must(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

func (f *fixture) save(version int64, state int) error {
	return f.store.Save(f.t.Context(), f.key, Value{version, fmt.Append(nil, state)})
}

func (f *fixture) wantValue(version int64, state string) {
	f.t.Helper()
	if v, err := f.store.Load(f.t.Context(), f.key); err != nil || v.Version != version || string(v.State) != state {
		f.t.Errorf("got version %d, state %s, error %v; want %d, %s", v.Version, v.State, err, version, state)
	}
}

func TestOnlyTheNextVersionIsSaved(t *testing.T) {
	withStore(t, func(t *testing.T, f *fixture) {
		if f.replicas.Catalog().ByName(replica.DeliveryTopic) != nil {
			t.Error("the internal topic exists before its first use")
		}
		f.wantValue(0, "")
		f.must(f.save(7, 70)) // without a stored value, any version will do
		f.must(f.save(8, 80))
		f.must(f.save(8, 80)) // repeated
		f.restart(f.topics)
		for _, version := range []int64{7, 8, 10} {
			if err := f.save(version, 1); !errors.Is(err, ErrConflict) {
				t.Errorf("version %d: got %v", version, err)
			}
		}
		f.wantValue(8, "80")
	})
}

func TestOneOfSeveralWritersWins(t *testing.T) {
	withStore(t, func(t *testing.T, f *fixture) {
		f.must(f.save(1, 0))
		var writers sync.WaitGroup
		var wins, winner atomic.Int64
		for i := range 8 {
			writers.Go(func() {
				if err := f.save(2, i); err == nil {
					wins.Add(1)
					winner.Store(int64(i))
				} else if !errors.Is(err, ErrConflict) {
					t.Error(err)
				}
			})
		}
		writers.Wait()
		if wins.Load() != 1 {
			t.Errorf("%d writers have saved version 2", wins.Load())
		}
		f.wantValue(2, fmt.Sprint(winner.Load()))
	})
}

func TestNothingIsReportedBeforeItIsSynced(t *testing.T) {
	withStore(t, func(t *testing.T, f *fixture) {
		f.must(f.save(1, 10))
		held := make(chan struct{})
		f.fs.Add(faultfs.Rule{Kind: faultfs.Sync, Block: held})
		f.fs.Add(faultfs.Rule{Kind: faultfs.SyncAll, Block: held})
		first, repeated := f.save(2, 20), f.save(2, 20)
		_, loading := f.store.Load(t.Context(), f.key)
		for _, err := range []error{first, repeated, loading} {
			if !errors.Is(err, kerr.CoordinatorNotAvailable) {
				t.Errorf("while the disk hangs: got %v", err)
			}
		}
		close(held)
		f.must(f.save(2, 20))
		f.wantValue(2, "20")
	})
}

func TestValueGoesWithItsTopic(t *testing.T) {
	withStore(t, func(t *testing.T, f *fixture) {
		f.must(f.save(1, 10))
		f.replicas.Delete(f.replicas.Catalog().ByName("jobs"))
		if err := f.save(2, 20); !errors.Is(err, kerr.UnknownTopicOrPartition) {
			t.Errorf("a late write: got %v", err)
		}
		synctest.Wait()
		f.restart(f.topics) // the metadata would keep the value, so only a tombstone removes it
		f.wantValue(0, "")
	})
}

func TestOnlyTheMetadataProvesADeletion(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*fixture)
		kept   bool
	}{
		"not known yet":       {func(*fixture) {}, true},
		"unreadable metadata": {func(f *fixture) { f.topics, f.treeErr = nil, syscall.EIO }, true},
		"deleted":             {func(f *fixture) { f.topics = nil }, false},
		"created again":       {func(f *fixture) { f.topics[0] = topic("jobs", 2) }, false},
	} {
		t.Run(name, func(t *testing.T) {
			withStore(t, func(_ *testing.T, f *fixture) {
				f.must(f.save(1, 10))
				f.replicas.Forget(f.replicas.Catalog().ByName("jobs"))
				f.wantValue(1, "10")
				internal := f.topics[1:]
				c.change(f)
				f.restart(internal)
				if c.kept {
					f.wantValue(1, "10")
				} else {
					f.wantValue(0, "")
				}
			})
		})
	}
}
