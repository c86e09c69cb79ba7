package integration_test

import (
	"context"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"gregor/broker"
	"gregor/broker/internal/backup"
	"gregor/broker/internal/backup/extents"
	"gregor/broker/internal/core/health"
	"gregor/broker/internal/core/network"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/broker/internal/testkit/memstore"
	"gregor/broker/internal/testkit/simnet"
	"gregor/broker/internal/testkit/tieredtest"
	"gregor/broker/internal/tiered/objectstore"
	"gregor/log/batch"
)

// startBackedUp starts a broker in virtual time, and returns a function that adds a record to it.
func startBackedUp(t testing.TB, config broker.Config, store objectstore.Store) (_ *brokertest.Broker, produce func()) {
	host := simnet.New(1).Boot("node")
	b := tieredtest.New(t, config, t.TempDir(), store,
		"listeners", "PLAINTEXT://:9092", "advertised.listeners", "PLAINTEXT://node:9092",
		"remote.log.manager.task.interval.ms", "30000", "gregor.remote.backup", "true")
	brokertest.Replace(b, func(network.Network) network.Network { return host })
	b.MustStart()
	conn, err := host.DialContext(t.Context(), "tcp", "node:9092")
	brokertest.Must(t, err)
	t.Cleanup(func() { conn.Close() })
	c := &kafkatest.Client{T: t, Conn: conn}
	c.CreateTopic("t", 1)
	return b, func() {
		c.Produce("t", 0, kafkatest.Batch(t, batch.None, kafkatest.NewRecord("", "v", kafkatest.NowMillis())))
	}
}

func isRestorable(t testing.TB, store objectstore.Store) bool {
	b, skipped, err := backup.Load(t.Context(), store)
	if err != nil || skipped != nil {
		return false
	}
	missing, err := b.Partitions.FindMissing(t.Context(), store)
	return err == nil && len(missing) == 0 && len(b.Partitions.Packs()) > 0
}

func TestEmptiedBackupIsNoticedAndRepaired(t *testing.T) {
	for name, c := range map[string]struct {
		keys  string // a regular expression
		busy  bool
		limit time.Duration
	}{
		"all idle":      {backup.Prefix, false, 2 * time.Minute},
		"all busy":      {backup.Prefix, true, 40 * time.Second},
		"packs idle":    {extents.Prefix, false, 6 * time.Minute},
		"packs busy":    {extents.Prefix, true, 40 * time.Second},
		"indexes idle":  {`\.index$`, false, 6 * time.Minute},
		"indexes busy":  {`\.index$`, true, 70 * time.Second},
		"metadata idle": {`\.part$`, false, 6 * time.Minute},
		"metadata busy": {`\.part$`, true, 70 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				store := memstore.New()
				b, produce := startBackedUp(t, broker.Config{}, store)
				pass := func(d time.Duration, busy bool) {
					for range d / (5 * time.Second) {
						if busy {
							produce()
						}
						time.Sleep(5 * time.Second)
					}
				}
				pass(20*time.Second, true)
				pass(2*time.Minute, c.busy)
				backups, checks := brokertest.Part[*backup.Service](b), brokertest.Part[*health.Checks](b)
				lost := regexp.MustCompile(c.keys)
				keys := slices.DeleteFunc(store.Keys(), func(key string) bool { return !lost.MatchString(key) })
				brokertest.Must(t, objectstore.DeleteAll(t.Context(), store, keys))
				for began := time.Now(); !backups.Status().Newest.IsZero(); pass(5*time.Second, c.busy) {
					if time.Since(began) >= c.limit {
						t.Fatalf("the loss is not noticed: %+v", backups.Status())
					}
				}
				if problems := fmt.Sprint(checks.Problems()); !strings.Contains(problems, "cannot be restored") {
					t.Errorf("health has %s", problems)
				}
				for began := time.Now(); backups.Status().Newest.IsZero(); pass(5*time.Second, c.busy) {
					if time.Since(began) > 30*time.Second {
						t.Fatalf("the loss is not repaired: %+v", backups.Status())
					}
				}
				if status := backups.Status(); !status.Oldest.Equal(status.Newest) {
					t.Errorf("moments from before the repair are offered: %+v", status)
				}
				if !isRestorable(t, store) || len(checks.Problems()) > 0 {
					t.Errorf("the backup has an age again, with the problems %v and the objects %q", checks.Problems(), store.Keys())
				}
			})
		})
	}
}

func TestEmptiedStoreStopsTheAgeUntilItIsUsedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := memstore.New()
		b, produce := startBackedUp(t, broker.Config{}, store)
		produce()
		time.Sleep(3 * time.Minute)
		brokertest.Must(t, objectstore.DeleteAll(t.Context(), store, store.Keys()))
		time.Sleep(2 * time.Minute)
		problems := fmt.Sprint(brokertest.Part[*health.Checks](b).Problems())
		marker := regexp.MustCompile(`gregor-store-\w+`).FindString(problems)
		if newest := brokertest.Part[*backup.Service](b).Status().Newest; marker == "" || time.Since(newest) < 30*time.Second {
			t.Fatalf("the newest moment is %v old, and health has %s", time.Since(newest), problems)
		}
		brokertest.Must(t, objectstore.PutBytes(t.Context(), store, marker, nil))
		time.Sleep(2 * time.Minute)
		if !isRestorable(t, store) {
			t.Errorf("the store has %q", store.Keys())
		}
	})
}

func TestStopReportsItsUpload(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var reports atomic.Int32
		b, produce := startBackedUp(t, broker.Config{Progress: func(string) { reports.Add(1) }}, memstore.New())
		produce()
		time.Sleep(11 * time.Second)
		produce()
		produce()
		before := reports.Load()
		brokertest.Must(t, b.Shutdown(t.Context()))
		if before != 0 || reports.Load() != 1 {
			t.Errorf("%d reports before the stop, and %d in the end", before, reports.Load())
		}
	})
}

// refusesPacks denies their uploads once it is told to.
type refusesPacks struct {
	objectstore.Store
	refuses atomic.Bool
}

func (s *refusesPacks) Put(ctx context.Context, key string, body io.Reader, size int64) error {
	if s.refuses.Load() && strings.HasPrefix(key, extents.Prefix) {
		return fmt.Errorf("%w: AccessDenied", objectstore.ErrRejected)
	}
	return s.Store.Put(ctx, key, body, size)
}

func TestRefusedRepairNamesItsCause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		objects := memstore.New()
		store := &refusesPacks{Store: objects}
		b, produce := startBackedUp(t, broker.Config{}, store)
		produce()
		time.Sleep(time.Minute)
		store.refuses.Store(true)
		keys := slices.DeleteFunc(objects.Keys(), func(key string) bool { return !strings.HasPrefix(key, backup.Prefix) })
		brokertest.Must(t, objectstore.DeleteAll(t.Context(), objects, keys))
		time.Sleep(3 * time.Minute)
		checks := brokertest.Part[*health.Checks](b)
		if problems := fmt.Sprint(checks.Problems()); !strings.Contains(problems, "AccessDenied") {
			t.Errorf("health has %s", problems)
		}
		store.refuses.Store(false)
		time.Sleep(2 * time.Minute)
		if !isRestorable(t, objects) || len(checks.Problems()) > 0 {
			t.Errorf("after the refusal has ended, health has %v", checks.Problems())
		}
	})
}
