package owner

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"gregor/broker/internal/core/metatree"
	"gregor/broker/internal/testkit/memstore"
	"gregor/broker/internal/tiered/layout"
	"gregor/broker/internal/tiered/objectstore"
	"gregor/internal/config"
)

// withBucket runs a test on virtual time, with the schedule of a bucket.
func withBucket(t *testing.T, test func(*testing.T, Config, *memstore.Store)) {
	synctest.Test(t, func(t *testing.T) {
		store := memstore.New()
		c := newCluster(t, store)
		c.Location = config.Store{Bucket: "tier"}
		test(t, c, store)
	})
}

func inspect(t *testing.T, c Config) Ownership {
	o, err := Inspect(t.Context(), c.Store, c.Location)
	must(t, err)
	return o
}

func failAll(memstore.Op, string) memstore.Fault { return memstore.Fail }

func TestRequestsInAnHour(t *testing.T) {
	for pause, limit := range map[time.Duration]int64{time.Hour: 150, time.Minute: 170, 5 * time.Second: 540} {
		withBucket(t, func(t *testing.T, c Config, store *memstore.Store) {
			g := start(t, c)
			var requests atomic.Int64
			store.SetFaults(func(op memstore.Op, key string) memstore.Fault {
				if strings.HasPrefix(key, "gregor-") {
					requests.Add(map[memstore.Op]int64{memstore.Get: 1, memstore.Put: 2}[op]) // Replace reads first
				}
				return memstore.None
			})
			go g.Run(t.Context())
			for range time.Hour / pause {
				must(t, put(t, g, "backup"))
				time.Sleep(pause)
			}
			if n := requests.Load(); n > limit {
				t.Errorf("with a write every %v, the guard has made %d requests, want at most %d", pause, n, limit)
			}
		})
	}
}

func TestOwnerIsAliveWhileANodeRuns(t *testing.T) {
	withBucket(t, func(t *testing.T, c Config, store *memstore.Store) {
		running, stop := context.WithCancel(t.Context())
		defer stop()
		for id := range int32(3) {
			go start(t, c.node(id, store)).Run(running)
			time.Sleep(time.Second)
		}
		before := store.Calls(memstore.Put)
		for range 360 {
			time.Sleep(10 * time.Second)
			if o := inspect(t, c); time.Now().After(o.AliveUntil) {
				t.Fatalf("the owner was last seen %v ago", time.Since(o.LastSeen))
			}
		}
		if n := store.Calls(memstore.Put) - before; n > 12 {
			t.Errorf("the generation was written %d times in an hour", n)
		}
		stop()
		if left := time.Until(inspect(t, c).AliveUntil); left > 7*time.Minute {
			t.Errorf("a stopped owner counts as alive for %v", left)
		}
	})
}

func TestTakeOverOutlastsTheLastCheck(t *testing.T) {
	segment := layout.Name{Topic: "t"}
	for name, change := range map[string]func(*testing.T, *Guard) error{
		"manifest": func(t *testing.T, g *Guard) error { return put(t, g, segment.Manifest()) },
		"delete":   func(t *testing.T, g *Guard) error { return g.Delete(t.Context(), segment.Log()) },
		"batch":    func(t *testing.T, g *Guard) error { return objectstore.DeleteAll(t.Context(), g, segment.Keys()) },
	} {
		withBucket(t, func(t *testing.T, c Config, store *memstore.Store) {
			g := start(t, c)
			must(t, put(t, g, segment.Log()))
			o, keys := inspect(t, c), store.Keys()
			must(t, o.TakeOver(t.Context(), store, "first"))
			if err := change(t, g); !errors.Is(err, ErrTakenOver) || !slices.Equal(store.Keys(), keys) {
				t.Errorf("%s: the old cluster is not fenced: %v", name, err)
			}
			if err := o.TakeOver(t.Context(), store, "second"); !errors.Is(err, ErrTakenOver) {
				t.Errorf("a second restore at the same moment: %v", err)
			}
		})
	}
}

func TestIdleOriginalObjectsInTime(t *testing.T) {
	withBucket(t, func(t *testing.T, c Config, store *memstore.Store) {
		original, key := start(t, c), layout.Name{Topic: "t"}.Log()
		must(t, put(t, original, key))
		go original.Run(t.Context())
		twin := backUp(t, c)
		twin.Location, twin.InitialDelay = c.Location, defaultInitialDelay
		g := start(t, twin)
		err := g.Delete(t.Context(), key)
		if err == nil || !slices.Contains(store.Keys(), key) {
			t.Errorf("a copy has deleted a segment of the running original: %v", err)
		}
		g.raiseGeneration(t.Context())
		if g.Check(t.Context()) == nil {
			t.Error("a late write has undone the objection")
		}
	})
}

func TestFailedReadShowsTheOutage(t *testing.T) {
	withBucket(t, func(t *testing.T, c Config, store *memstore.Store) {
		g := start(t, c)
		must(t, put(t, g, "segment"))
		go g.Run(t.Context())
		store.SetFaults(failAll)
		g.Get(t.Context(), "segment", 0, -1)
		time.Sleep(tick + time.Second)
		if _, err := g.Outage(); err == nil {
			t.Error("there is no outage")
		}
	})
}

func TestEmptyClusterWaitsForTheStore(t *testing.T) {
	withBucket(t, func(t *testing.T, c Config, store *memstore.Store) {
		outage := func(c Config) Config {
			store.SetFaults(failAll)
			c.Empty, c.Waiting = true, func(error) { store.SetFaults(nil) }
			return c
		}
		must(t, put(t, start(t, outage(c)), "segment"))
		if _, err := start(t, outage(c)).Outage(); err == nil {
			t.Error("a cluster that has its store has waited")
		}
		lost := newCluster(t, store)
		wantRefusal(t, outage(lost), "gregor backup restore")
		must(t, store.Delete(t.Context(), Key))
		wantRefusal(t, outage(lost), "gregor backup restore")
	})
}

func TestDrillChangesNothing(t *testing.T) {
	withBucket(t, func(t *testing.T, c Config, store *memstore.Store) {
		key := layout.Name{Topic: "t"}.Log()
		must(t, put(t, start(t, c), key))
		store.SetFaults(func(op memstore.Op, key string) memstore.Fault {
			if op == memstore.Put || op == memstore.Delete {
				t.Errorf("the drill has changed %s", key)
			}
			return memstore.None
		})
		ctx, drill := t.Context(), newCluster(t, store)
		must(t, metatree.Ensure(ctx, drill.Tree, Node, DrillRecord()))
		wantRefusal(t, drill, "of-a-drill") // as a release that knows no drills
		if record := string(DrillRecord()); !strings.HasSuffix(record, `"read_only":true}`) {
			t.Errorf("the stored record is %s", record)
		}
		drill.ReadOnly = true
		g := start(t, drill)
		go g.Run(ctx)
		for i, err := range []error{
			put(t, g, key), g.Create(ctx, "a", nil), g.Replace(ctx, key, nil, []byte("a")), g.Delete(ctx, key),
			objectstore.DeleteAll(ctx, g, []string{key}),
		} {
			if !errors.Is(err, ErrReadOnly) {
				t.Errorf("call %d: %v", i, err)
			}
		}
		time.Sleep(time.Hour)
		must(t, g.Check(ctx))
	})
}
