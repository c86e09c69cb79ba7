package integration_test

import (
	"context"
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"gregor/broker"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/broker/internal/testkit/tieredtest"
	"gregor/broker/internal/testkit/webtest"
	"gregor/broker/internal/tiered/owner"
	"gregor/internal/meta"
	"gregor/internal/problem"
	"gregor/internal/testkit/waittest"
)

func TestOutageOfTheRemoteStoreIsShown(t *testing.T) {
	store, data := filepath.Join(t.TempDir(), "tier"), t.TempDir()
	brokertest.Must(t, os.Mkdir(store, 0o700))
	b := brokertest.Start(t, data, webtest.Settings(listenerKey, anyPort, "gregor.remote.url", "file://"+store,
		"remote.log.manager.task.interval.ms", "20", "remote.log.manager.task.retry.backoff.max.ms", "20",
		"rlmm.config.remote.log.metadata.topic.num.partitions", "1")...)
	c, web := b.Dial(), webtest.For(b)
	c.CreateTopic("events", 1, "remote.storage.enable", "true", "segment.bytes", "1048576")
	waitFor := func(path, text string) {
		t.Helper()
		waittest.For(t, func() bool { return strings.Contains(web.Get(path).Body, text) })
	}
	addSegment(t, c)
	addSegment(t, c)
	waitFor("/topics/events/partitions", "in 1 segment, and no closed segment waits")

	brokertest.Must(t, os.Rename(store, store+".away"))
	addSegment(t, c)
	waitFor("/topics/events/partitions", "Tiering fails for 1 partition")
	waitFor("/", "of closed segments are not copied, the oldest for")
	web.Get("/topics/events/why").Want(http.StatusOK, "mount or create it", "It is copied", "It is not copied yet")
	for _, want := range []string{"ready 1", "remote_store_up 0", "remote_failing_partitions 1",
		`remote_segments{topic="events"} 1`, `remote_pending_bytes{topic="events"} 614`} {
		if !strings.Contains(b.Scrape(), "\ngregor_"+want) {
			t.Errorf("the metrics lack %s", want)
		}
	}

	brokertest.Must(t, os.Rename(store+".away", store))
	waitFor("/topics/events/partitions", "in 2 segments, and no closed segment waits to be copied.<")
	b.Stop()
	web = webtest.For(brokertest.Start(t, data, webtest.Settings()...))
	waitFor("/", "has no remote store for 1 tiered topic")
	waitFor("/topics/events/why", "What the remote store holds is unknown.")
}

// stalledTree fails its reads while stalled is set.
type stalledTree struct {
	meta.Tree
	stalled atomic.Bool
}

func (s *stalledTree) Get(ctx context.Context, path string) ([]byte, int32, error) {
	if s.stalled.Load() {
		return nil, 0, errors.New("the disk is slow")
	}
	return s.Tree.Get(ctx, path)
}

func TestStalledMetadataIsNoOutageOfTheRemoteStore(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b := brokertest.New(t, broker.Config{}, t.TempDir(), tieredtest.Settings(t.TempDir(), listenerKey, anyPort)...)
		var tree stalledTree
		tree.stalled.Store(true)
		brokertest.Replace(b, func(c owner.Config) owner.Config {
			tree.Tree = c.Tree
			c.Tree, c.Empty = &tree, false
			return c
		})
		b.MustStart()
		b.AwaitStuck(problem.JobStalled, "has waited for the cluster's metadata")
		b.AwaitUnstuck(problem.RemoteStoreUnavailable)
		if !strings.Contains(b.Scrape(), "\ngregor_remote_store_up 1") {
			t.Error("the metrics blame the store")
		}
		tree.stalled.Store(false)
		b.AwaitUnstuck(problem.JobStalled)
	})
}

func TestRemoteStoreOfACluster(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		q := brokertest.StartCluster(t, 3, webtest.Settings(tieredtest.Settings(t.TempDir())...)...)
		leader := (q.Controller().NodeID() + 1) % 3 // it has to ask the controller for the metadata topic
		q.CreateTopic("events", []int32{leader}, "remote.storage.enable", "true", "segment.bytes", "1048576")
		c := q.Leader("events", 0).Dial()
		addSegment(t, c)
		addSegment(t, c)
		for _, b := range q.Running() {
			web := webtest.For(b)
			waittest.For(t, func() bool { return strings.Contains(web.Get("/topics/events/partitions").Body, "in 1 segment,") })
		}

		q.Running()[2].Stop()
		q.Settings[2] = append(q.Settings[2], "gregor.remote.url", "file://"+t.TempDir())
		if err := q.New(2).Start(t.Context()); err == nil || !strings.Contains(err.Error(), "not the store that the cluster uses") {
			t.Errorf("the start with another store: %v", err)
		}
	})
}

// addSegment writes a record that shares its segment with no other.
func addSegment(t testing.TB, c *kafkatest.Client) {
	records := kafkatest.Batch(t, 0, kafkatest.NewRecord("k", strings.Repeat("x", 600<<10), kafkatest.NowMillis()))
	waittest.For(t, func() bool { return c.Produce("events", 0, records).ErrorCode == 0 })
}

func TestAgeOfTheBackupIsShown(t *testing.T) {
	b := brokertest.Start(t, t.TempDir(), webtest.Settings(listenerKey, anyPort, "gregor.remote.url", "file://"+t.TempDir(),
		"gregor.remote.backup.interval.ms", "100")...)
	b.Dial().CreateTopic("events", 1)
	web := webtest.For(b)
	waittest.For(t, func() bool { return strings.Contains(web.Get("/").Body, "<dt>Backup</dt>") })
	if !strings.Contains(b.Scrape(), "\ngregor_backup_age_seconds ") {
		t.Error("the metrics lack the age")
	}
}
