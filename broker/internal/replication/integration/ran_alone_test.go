package integration_test

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gregor/broker"
	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/core/stamp"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/internal/meta"
	"gregor/internal/testkit/waittest"
)

// startToRunAlone returns a cluster whose topics t and idle have the record "first", and are led by broker 0.
func startToRunAlone(t testing.TB, onZooKeeper bool) *brokertest.Cluster {
	c := brokertest.NewCluster(t, 3, "min.insync.replicas", "1", "controlled.shutdown.enable", "false")
	if onZooKeeper {
		c.OnZooKeeper()
	} else {
		for id := range c.Settings {
			c.Settings[id] = []string{"metadata.log.dir", t.TempDir()}
		}
	}
	c.StartAll()
	for _, topic := range []string{"t", "idle"} {
		c.CreateTopic(topic, []int32{0, 1, 2})
		produceValue(t, c.WaitForISR(topic, 0, 0, 1, 2), topic, 0, "first")
	}
	return c
}

// runAlone writes to t as release 0.7 did when it was started without its settings: the mark of the node stays.
func runAlone(c *brokertest.Cluster, id int32, value string) {
	mark := filepath.Join(c.Dirs[id], cluster.RunFile)
	content, err := os.ReadFile(mark)
	brokertest.Must(c.T, err, os.Remove(mark))
	b := brokertest.Start(c.T, c.Dirs[id])
	produceValue(c.T, b, "t", 0, value)
	b.Stop()
	brokertest.Must(c.T, os.WriteFile(mark, content, 0o644))
}

// wantOneHistory waits for the whole ISR, and compares the segments of t.
func wantOneHistory(c *brokertest.Cluster, want ...string) {
	c.T.Helper()
	wantValues(c.T, c.WaitForISR("t", 0, 0, 1, 2), "t", want...)
	c.StopAll()
	for id, dir := range c.Dirs {
		if got, first := segmentOf(c.T, dir, "t-0"), segmentOf(c.T, c.Dirs[0], "t-0"); !bytes.Equal(got, first) {
			c.T.Errorf("broker %d has %q, and broker 0 has %q", id, got, first)
		}
	}
}

func segmentOf(t testing.TB, logDir, partition string) (all []byte) {
	names, err := filepath.Glob(filepath.Join(logDir, partition, "*.log"))
	brokertest.Must(t, err)
	for _, name := range names {
		data, err := os.ReadFile(name)
		brokertest.Must(t, err)
		all = append(all, data...)
	}
	return all
}

func wantSetAside(c *brokertest.Cluster, id int32, value string) {
	c.T.Helper()
	stray := strayOf(c.T, c.Dirs[id], "t-0")
	wantProblem(c.T, c.Brokers[id], "records_set_aside", stray)
	kept := segmentOf(c.T, c.Dirs[id], filepath.Base(stray))
	if !bytes.Contains(kept, []byte(value)) || bytes.Contains(kept, []byte("first")) {
		c.T.Errorf("%s has %q, want only %q", stray, kept, value)
	}
	if strays, _ := filepath.Glob(filepath.Join(c.Dirs[id], "idle-0.*-stray")); strays != nil {
		c.T.Errorf("a log that was not written is set aside: %q", strays)
	}
}

func TestReplicaThatRanAlone(t *testing.T) {
	for name, onZooKeeper := range map[string]bool{"ZooKeeper": true, "quorum": false} {
		brokertest.Subtest(t, name+"/the cluster has used the same epoch", func(t testing.TB) {
			c := startToRunAlone(t, onZooKeeper)
			c.Brokers[0].Stop()
			runAlone(c, 0, "stray")
			produceValue(t, c.WaitForISR("t", 0, 1, 2), "t", 0, "second")
			c.Start(0)
			wantSetAside(c, 0, "stray")
			if report := healthReport(c.Brokers[0]); strings.Contains(report, "settings_lost") {
				t.Errorf("the cluster has lost no settings, but health says:\n%s", report)
			}
			wantOneHistory(c, "first", "second")

			// The metadata of the single broker neither opens the way again, nor costs the replica another copy.
			brokertest.WantStartError(t, c.Dirs[0], "belongs to a node of a cluster")
			if _, err := os.Stat(filepath.Join(c.Dirs[0], meta.FileName)); err == nil {
				t.Errorf("%s is still there", meta.FileName)
			}
		})
		brokertest.Subtest(t, name+"/the whole cluster was down", func(t testing.TB) {
			c := startToRunAlone(t, onZooKeeper)
			for _, b := range c.Brokers {
				b.Kill()
			}
			runAlone(c, 0, "stray")
			// On ZooKeeper the nodes start one by one. If broker 0 came first and was still in the ISR, it would lead.
			c.Start(1, 2, 0)
			wantSetAside(c, 0, "stray")
			wantOneHistory(c, "first")
		})
	}
}

func TestCopiedRecordsAreDeletedWithTheirTopic(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startToRunAlone(t, true)
		c.Brokers[0].Stop()
		runAlone(c, 0, "stray")
		produceValue(t, c.WaitForISR("t", 0, 1, 2), "t", 0, "second")
		c.Start(0)
		stray := strayOf(t, c.Dirs[0], "t-0")
		c.Controller().DeleteTopic("t")
		waittest.For(t, func() bool {
			_, err := os.Stat(stray)
			return os.IsNotExist(err) && !strings.Contains(healthReport(c.Brokers[0]), "records_set_aside")
		})
	})
}

func TestLastReplicaInSyncRanAlone(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startToRunAlone(t, true)
		c.Brokers[1].Stop()
		c.Brokers[2].Stop()
		produceValue(t, c.WaitForISR("t", 0, 0), "t", 0, "second")
		c.Brokers[0].Stop()
		runAlone(c, 0, "stray")
		runAlone(c, 1, "other")
		c.Start(0)
		produceValue(t, c.Leader("t", 0), "t", 0, "third")
		c.Start(1, 2)
		wantSetAside(c, 1, "other")
		wantOneHistory(c, "first", "second", "stray", "third")
	})
}

func TestReplicaThatRanAloneLeadsIfNoOtherReturns(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startToRunAlone(t, true)
		path := meta.PartitionStatePath("t", 0)
		state := c.State("t", 0)
		c.StopAll()
		// All were in sync when the power failed.
		state.LeaderEpoch += 5
		brokertest.Must(t, c.ZooKeeper.Multi(t.Context(), meta.SetOp(path, state.Encode(), meta.AnyVersion)))
		runAlone(c, 0, "stray")
		runAlone(c, 1, "other")
		c.Start(0)
		produceValue(t, c.Leader("t", 0), "t", 0, "second")
		c.Start(1, 2)
		wantSetAside(c, 1, "other")
		wantOneHistory(c, "first", "stray", "second")
	})
}

func TestReplicaThatRanAloneIsComparedWithoutItsMetadata(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startToRunAlone(t, true)
		waittest.For(t, func() bool {
			number, _, _ := c.ZooKeeper.Get(t.Context(), "/gregor/ledger/0")
			return len(number) > 0
		})
		c.Brokers[0].Stop()
		// As after a controlled shutdown in which the broker has followed, the ledger knows the next leader epoch.
		ledger := filepath.Join(c.Dirs[0], "gregor-replicas.ledger")
		noted := stamp.Encode(`{"sequence":9,"entries":{"t-0":{"leader_epoch":1,"elected":1,"earlier":1}}}`)
		brokertest.Must(t, os.WriteFile(ledger, noted, 0o644))
		runAlone(c, 0, "stray")
		brokertest.Must(t, os.Remove(filepath.Join(c.Dirs[0], meta.FileName)))
		produceValue(t, c.WaitForISR("t", 0, 1, 2), "t", 0, "second")
		if epoch := c.State("t", 0).LeaderEpoch; epoch != 1 {
			t.Fatalf("the cluster has written under leader epoch %d, and the single broker under 1", epoch)
		}
		c.Start(0)
		waittest.For(t, func() bool { return strings.Contains(healthReport(c.Brokers[0]), "disputed_records") })
		c.WaitForISR("idle", 0, 0, 1, 2)
		wantValues(t, c.WaitForISR("t", 0, 1, 2), "t", "first", "second")
	})
}

// The cluster's first records are those of a single broker, whose metadata was exported and still lies there.
func TestExportedBrokerHasNotRunAlone(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startToRunAlone(t, true)
		c.StopAll()
		runAlone(c, 0, "exported")
		_, err := broker.ExportZooKeeper(t.Context(), broker.Export{Dirs: c.Dirs[:1]}, io.Discard)
		brokertest.Must(t, err)
		c.StartAll()
		if strays, _ := filepath.Glob(filepath.Join(c.Dirs[0], "*-stray")); strays != nil {
			t.Errorf("records are set aside: %q", strays)
		}
	})
}
