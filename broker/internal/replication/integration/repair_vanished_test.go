package integration_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gregor/broker/internal/testkit/brokertest"
	"gregor/internal/meta"
	"gregor/internal/testkit/waittest"
	"gregor/log/logdir"
)

// removeAndAwaitCopy removes path under a running broker, and waits until its first segment is back.
func (c repairCluster) removeAndAwaitCopy(id int32, path string) {
	c.awaitCommitted()
	brokertest.Must(c.T, os.Rename(path, filepath.Join(c.T.TempDir(), "removed")))
	waittest.For(c.T, func() bool {
		info, err := os.Stat(c.segment(id))
		return err == nil && info.Size() > 0
	})
}

func TestReplicaThatVanishesIsCopiedAgain(t *testing.T) {
	for role, id := range map[string]int32{"leader": 1, "follower": 2} {
		for what, path := range map[string]func(repairCluster, int32) string{
			"directory": repairCluster.dir, "active segment": repairCluster.segment,
		} {
			brokertest.Subtest(t, fmt.Sprint(what, " of the ", role), func(t testing.TB) {
				c := startCluster(t, 1, 2, 0)
				c.removeAndAwaitCopy(id, path(c, id))
				c.wantRepaired("first", "second")
			})
		}
	}
}

func TestReplicaWhoseOlderSegmentIsRemovedIsRebuilt(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startClusterWith(t, []int32{1, 2}, "segment.bytes", "1048576")
		large := strings.Repeat("x", 1048400)
		c.produce(large)
		c.removeAndAwaitCopy(1, c.segment(1))
		waittest.Until(t, func() error { return waittest.Equal(c.scrubbed(1).Repairs, 1) })
		c.wantRepaired("first", "second", large)
	})
}

func TestLastReplicaInSyncThatVanishesIsNotReplacedByAnEmptyOne(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startCluster(t, 1, 2)
		c.Brokers[2].Kill()
		c.WaitForISR(topic, 0, 1)
		c.produce("third")
		away := filepath.Join(t.TempDir(), "away")
		brokertest.Must(t, os.Rename(c.dir(1), away))
		waittest.For(t, func() bool { return c.State(topic, 0).Leader < 0 })
		c.Start(2)
		c.Brokers[1].Kill()
		brokertest.Must(t, os.Rename(away, c.dir(1)))
		c.Start(1)
		c.wantRepaired("first", "second", "third")
	})
}

func TestBrokerWhoseLogDirectoryVanishesGivesUpItsPartitions(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startCluster(t, 1, 2, 0)
		brokertest.Must(t, os.Rename(c.Dirs[1], filepath.Join(t.TempDir(), "removed")))
		c.WaitForISR(topic, 0, 2, 0)
		c.produce("third")
		c.Brokers[1].Kill()
		c.Start(1)
		c.wantRepaired("first", "second", "third")
	})
}

func TestTopicWhoseOnlyReplicaHasVanishedCanBeDeleted(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startCluster(t, 1)
		brokertest.Must(t, os.RemoveAll(c.dir(1)))
		waittest.For(t, func() bool { return c.State(topic, 0).Leader < 0 })
		c.Controller().DeleteTopic(topic)
		waittest.Until(t, func() error { return waittest.Equal(len(brokertest.Part[*logdir.Set](c.Brokers[1]).Partitions()), 0) })
		waittest.For(t, func() bool { return !c.Controller().Exists(meta.TopicPath(topic)) })
		c.CreateTopic(topic, c.replicas)
		c.produce("new")
	})
}
