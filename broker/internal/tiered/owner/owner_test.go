package owner

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"gregor/broker/internal/core/metatree"
	"gregor/broker/internal/testkit/memstore"
	"gregor/broker/internal/tiered/bucket"
	"gregor/broker/internal/tiered/layout"
	"gregor/broker/internal/tiered/objectstore"
	"gregor/internal/config"
	"gregor/internal/meta"
	"gregor/log/vfs"
)

// newCluster returns the first node of a cluster. All clusters have the same id, as if it had been copied.
func newCluster(t *testing.T, store objectstore.Store) Config {
	tree, err := meta.OpenLocal(filepath.Join(t.TempDir(), "meta.db"))
	must(t, err)
	t.Cleanup(func() { tree.Close() })
	return Config{Store: store, Tree: tree, ClusterID: "copied", Location: config.Store{Dir: "/tier"},
		Logger: slog.New(slog.DiscardHandler)}
}

func (c Config) node(id int32, store objectstore.Store) Config {
	c.NodeID, c.Store = id, store
	return c
}

func start(t *testing.T, c Config) *Guard {
	t.Helper()
	g, err := Start(t.Context(), c)
	must(t, err)
	return g
}

func put(t *testing.T, s objectstore.Store, key string) error {
	return objectstore.PutBytes(t.Context(), s, key, nil)
}

func wantRefusal(t *testing.T, c Config, text string) string {
	t.Helper()
	_, err := Start(t.Context(), c)
	if !strings.Contains(fmt.Sprint(err), text) {
		t.Fatalf("the start returned %v, want %q", err, text)
	}
	return err.Error()
}

// TestRaces starts two nodes at once on stores with faults, and counts those that can write in the end.
func TestRaces(t *testing.T) {
	for seed := range uint64(45) {
		synctest.Test(t, func(t *testing.T) {
			stores := []*memstore.Store{memstore.New(), memstore.New()}
			first := newCluster(t, stores[0])
			second, want := first.node(1, stores[0]), 2
			switch seed % 3 {
			case 1:
				second, want = first.node(1, stores[1]), 1
			case 2:
				second, want = newCluster(t, stores[0]), 1
			}
			faults := memstore.Random(seed, float64(seed%5)/20)
			for _, s := range stores {
				s.SetFaults(func(op memstore.Op, key string) memstore.Fault {
					time.Sleep(time.Millisecond) // the nodes take each step together
					return faults(op, key)
				})
			}
			var group sync.WaitGroup
			group.Go(func() { Start(t.Context(), first) })
			group.Go(func() { Start(t.Context(), second) })
			group.Wait()
			for _, s := range stores {
				s.SetFaults(nil)
				s.Repeat()
			}
			writers := 0
			for _, c := range []Config{second, first} {
				if g, err := Start(t.Context(), c); err == nil && put(t, g, "segment") == nil {
					writers++
				}
			}
			if writers != want {
				t.Errorf("seed %d: %d nodes can write, want %d", seed, writers, want)
			}
		})
	}
}

func TestOtherClusters(t *testing.T) {
	root := t.TempDir()
	at := func(dir string) Config {
		must(t, os.MkdirAll(filepath.Join(root, dir), 0o700))
		return newCluster(t, bucket.OpenFolder(vfs.OS(), filepath.Join(root, dir)))
	}
	must(t, put(t, start(t, at("a/b")), "segment"))
	wantRefusal(t, at("a/b"), "belongs to another cluster")
	wantRefusal(t, at("a/b/c/d"), "lies inside")
	wantRefusal(t, at("a"), `contains "b/"`)
	must(t, put(t, start(t, at("a/bb")), "segment"))
}

func TestEmptyMountPoint(t *testing.T) {
	full, empty := memstore.New(), memstore.New()
	mount := &struct{ objectstore.Store }{full}
	c := newCluster(t, mount)
	running := start(t, c)
	mount.Store = empty
	for _, g := range []*Guard{running, start(t, c)} {
		var listErr error
		for _, listErr = range g.List(t.Context(), "") {
		}
		_, getErr := g.Get(t.Context(), "segment", 0, -1)
		for i, err := range []error{listErr, getErr, put(t, g, "segment"), g.Delete(t.Context(), "segment")} {
			if err == nil || errors.Is(err, objectstore.ErrNotFound) || len(empty.Keys()) > 0 {
				t.Errorf("call %d: %v, and the mount point has %q", i, err, empty.Keys())
			}
		}
	}
	mount.Store = full
	must(t, put(t, running, "segment"))

	advice := wantRefusal(t, c.node(1, empty), "create that object")
	must(t, put(t, empty, regexp.MustCompile(markerPrefix+`\w+`).FindString(advice)))
	must(t, put(t, start(t, c.node(1, empty)), "segment"))
}

func TestOutageAtTheStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store, began := memstore.New(), time.Now()
		store.SetFaults(func(memstore.Op, string) memstore.Fault { return memstore.Stall })
		g := start(t, newCluster(t, store))
		go g.Run(t.Context())
		time.Sleep(time.Hour)
		if since, err := g.Outage(); err == nil || since.Sub(began) != startTime {
			t.Errorf("the outage began after %v, with %v", since.Sub(began), err)
		}
		store.SetFaults(nil)
		time.Sleep(time.Minute)
		_, err := g.Outage()
		must(t, err)
	})
}

func TestTakeOverDuringPut(t *testing.T) {
	store := memstore.New()
	old, restored := newCluster(t, store), newCluster(t, store)
	restored.ClusterID = "restored"
	running := start(t, old)
	store.SetFaults(func(_ memstore.Op, key string) memstore.Fault {
		if key == "in-flight" {
			must(t, inspect(t, old).TakeOver(t.Context(), store, restored.ClusterID))
		}
		return memstore.None
	})
	inFlight := put(t, running, "in-flight")
	must(t, put(t, start(t, restored), "segment"))
	deletes := store.Calls(memstore.Delete)
	for _, err := range []error{inFlight, running.Delete(t.Context(), "segment"), start(t, old).Delete(t.Context(), "segment")} {
		if !errors.Is(err, ErrTakenOver) || store.Calls(memstore.Delete) != deletes {
			t.Errorf("the old cluster is not fenced: %v", err)
		}
	}

	must(t, store.Delete(t.Context(), Key)) // the way back
	must(t, put(t, start(t, old), "segment"))
	if err := put(t, start(t, restored), "segment"); !errors.Is(err, ErrTakenOver) {
		t.Errorf("the restored cluster is not fenced: %v", err)
	}
}

func TestStoredFormat(t *testing.T) {
	c := newCluster(t, memstore.New())
	must(t, errors.Join(
		c.Tree.Multi(t.Context(), meta.CreateOp("/gregor", nil, meta.Persistent), meta.CreateOp("/gregor/remote-store",
			[]byte(`{"token":"T","marker":"gregor-store-M","seen":{"0":"file:///tier"}}`), meta.Persistent)),
		c.Store.Create(t.Context(), "gregor-owner.json", []byte(`{"version":1,"cluster_id":"c","token":"T"}`))))
	g := start(t, c)
	must(t, errors.Join(put(t, c.Store, "gregor-store-M"), g.Check(t.Context())))
}

func TestFullStoreAllowsDeletionsAfterRestart(t *testing.T) {
	store := memstore.New()
	c := newCluster(t, store)
	must(t, put(t, start(t, c), "segment"))
	store.SetFaults(func(op memstore.Op, _ string) memstore.Fault {
		return map[memstore.Op]memstore.Fault{memstore.Put: memstore.Fail}[op]
	})
	must(t, start(t, c).Delete(t.Context(), "segment"))
}

// stalledTree fails its reads while stalled is set.
type stalledTree struct {
	meta.Tree
	stalled bool
}

func (s *stalledTree) Get(ctx context.Context, path string) ([]byte, int32, error) {
	if s.stalled {
		return nil, 0, errors.New("the disk is slow")
	}
	return s.Tree.Get(ctx, path)
}

func TestWarningSaysWhetherTheMetadataOrTheStoreFails(t *testing.T) {
	const ofMetadata, ofStore = "wait for the metadata", "the remote store is unavailable"
	var logged strings.Builder
	store := memstore.New()
	c := newCluster(t, store)
	tree := &stalledTree{Tree: c.Tree}
	c.Tree, c.Logger = tree, slog.New(slog.NewTextHandler(&logged, nil))
	g := start(t, c)
	start(t, c.node(1, store)) // raises the generation, which g must look up
	wantWarning := func(want, other string) {
		t.Helper()
		logged.Reset()
		for range 2 { // the second must not warn again
			if g.Check(t.Context()) == nil {
				t.Fatal("a check has passed")
			}
		}
		if got := logged.String(); strings.Count(got, want) != 1 || strings.Contains(got, other) {
			t.Errorf("the log has %q, want one warning with %q", got, want)
		}
	}
	tree.stalled = true
	wantWarning(ofMetadata, ofStore)
	store.SetFaults(func(memstore.Op, string) memstore.Fault { return memstore.Fail })
	wantWarning(ofStore, ofMetadata)
	tree.stalled = false
	store.SetFaults(nil)
	must(t, g.Check(t.Context()))

	start(t, c.node(1, store))
	tree.stalled = true
	wantWarning(ofMetadata, ofStore)
	tree.stalled = false
	must(t, g.Check(t.Context()))
	if got := logged.String(); strings.Contains(got, "store is available again") || !strings.Contains(got, "no longer wait") {
		t.Errorf("after the metadata has returned, the log has %q", got)
	}
}

// backUp returns a cluster with a copy of the metadata of c.
func backUp(t *testing.T, c Config) Config {
	backup := newCluster(t, c.Store)
	data, _, err := c.Tree.Get(t.Context(), Node)
	must(t, errors.Join(err, metatree.Ensure(t.Context(), backup.Tree, Node, data)))
	return backup
}

func TestOlderCopyOnlyReads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := memstore.New()
		c := newCluster(t, store)
		wantFenced := func(g *Guard) error {
			t.Helper()
			err := g.Delete(t.Context(), "segment")
			if _, readErr := objectstore.ReadAll(t.Context(), g, "segment", 1); err == nil || readErr != nil {
				t.Fatalf("deleting: %v; reading: %v", err, readErr)
			}
			return err
		}
		peer := start(t, c.node(1, store))
		beforeStart, original := backUp(t, c), start(t, c)
		go original.Run(t.Context())
		beforeChange := backUp(t, c)
		must(t, errors.Join(put(t, original, "segment"), put(t, original, layout.Name{Topic: "t"}.Manifest())))
		wantFenced(start(t, beforeStart))
		time.Sleep(2 * tick)
		stale := start(t, beforeChange)
		advice := wantFenced(stale).Error()
		must(t, errors.Join(original.Check(t.Context()), peer.Check(t.Context())))

		whileQuiet := backUp(t, c)
		time.Sleep(original.schedule.quietRaise + tick)
		wantFenced(start(t, whileQuiet))

		// A current copy cannot be told from a restart, so it is the original that objects.
		key, twin := layout.Name{Topic: "t"}.Log(), backUp(t, c)
		must(t, objectstore.PutBytes(t.Context(), store, key, nil))
		twin.InitialDelay = time.Hour
		if err := start(t, twin).Delete(t.Context(), key); err == nil || !slices.Contains(store.Keys(), key) {
			t.Fatalf("a copy has deleted a segment of the running original: %v", err)
		}
		wantFenced(original)

		must(t, store.Delete(t.Context(), regexp.MustCompile(markerPrefix+`[\w.]+`).FindString(advice)))
		must(t, put(t, stale, "segment"))
	})
}

func TestSuspendedCopyOnlyReadsUntilItIsGivenTheStore(t *testing.T) {
	store := memstore.New()
	c := newCluster(t, store)
	must(t, put(t, start(t, c), "segment"))
	copied := backUp(t, c)
	must(t, errors.Join(Suspend(t.Context(), copied.Tree), Suspend(t.Context(), copied.Tree)))
	if data, _, _ := copied.Tree.Get(t.Context(), Node); !strings.Contains(string(data), `"generation":-`) {
		t.Errorf("the stored record is %s", data)
	}
	g := start(t, copied)
	refusal := g.Delete(t.Context(), "segment")
	if _, err := objectstore.ReadAll(t.Context(), g, "segment", 1); err != nil || refusal == nil {
		t.Fatalf("deleting: %v; reading: %v", refusal, err)
	}
	for range 10 {
		must(t, put(t, start(t, c), "later"))
	}

	must(t, store.Delete(t.Context(), regexp.MustCompile(markerPrefix+`[\w.]+`).FindString(refusal.Error())))
	must(t, put(t, g, "segment"))
	if put(t, start(t, c), "segment") == nil {
		t.Error("the original still writes")
	}
	must(t, put(t, g, "segment"))
}
