package integration_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/broker/internal/testkit/tieredtest"
	"gregor/internal/testkit/waittest"
	"gregor/log"
	"gregor/log/batch"
)

// tieredCluster has a tiered partition on the brokers 1 and 2, with two records in each segment.
type tieredCluster struct {
	repairCluster
	bucket string
	values []string // in the order of their offsets
}

func startTieredCluster(t testing.TB, config ...string) *tieredCluster {
	c := &tieredCluster{bucket: t.TempDir()}
	c.Cluster = brokertest.NewCluster(t, 3, tieredtest.Settings(c.bucket,
		"log.initial.task.delay.ms", "0", "log.retention.check.interval.ms", "100", "replica.fetch.wait.max.ms", "50",
		"controlled.shutdown.enable", "false")...).OnZooKeeper().StartAll()
	c.CreateTopic(topic, []int32{1, 2}, append(config, "remote.storage.enable", "true", "segment.bytes", "200",
		"local.retention.bytes", "200")...)
	return c
}

func (c *tieredCluster) write(prefix string, n int) {
	c.T.Helper()
	for i := range n {
		c.values = append(c.values, fmt.Sprint(prefix, i))
		c.produce(c.values[len(c.values)-1])
	}
}

func (c *tieredCluster) log(id int32) *log.Log { return c.Brokers[id].Partition(topic, 0).Log }

func (c *tieredCluster) localStart(id int32) int64 { return c.log(id).LocalStart() }

// awaitOffloaded waits until local retention has nothing left to delete.
func (c *tieredCluster) awaitOffloaded(ids ...int32) {
	c.T.Helper()
	for _, id := range ids {
		waittest.For(c.T, func() bool { return c.localStart(id) >= c.log(id).EndOffset()-4 })
	}
}

// wantServedBy makes a broker the leader, and reads all records from it.
func (c *tieredCluster) wantServedBy(id int32, start int64) *kafkatest.Client {
	c.T.Helper()
	c.WaitForISR(topic, 0, 1, 2)
	c.Brokers[3-id].Kill()
	client := c.WaitForISR(topic, 0, id).Dial()
	var got []string
	next := start
	waittest.For(c.T, func() bool {
		batches := client.Fetch(topic, 0, next, 0).RecordBatches
		got = append(got, kafkatest.Values(c.T, batches, next)...)
		next = offsetAfter(batches, next)
		return len(got) >= len(c.values[start:]) || c.log(id).StartOffset() != start
	})
	if !slices.Equal(got, c.values[start:]) {
		c.T.Fatalf("from offset %d on, broker %d serves %q, want %q", c.log(id).StartOffset(), id, got, c.values[start:])
	}
	return client
}

func TestAReplacedNodeFetchesOnlyTheLocalPart(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startTieredCluster(t)
		retried := func(sequence int32) []byte {
			return kafkatest.ProducerBatch(t, batch.None, 7, 0, sequence, kafkatest.NewRecord("", "once", kafkatest.NowMillis()))
		}
		for sequence := range int32(4) {
			kafkatest.WantCode(t, "produce", c.Brokers[1].Dial().Produce(topic, 0, retried(sequence)).ErrorCode, nil)
			c.values = append(c.values, "once")
		}
		c.write("first", 8)
		c.awaitOffloaded(1, 2)
		kafkatest.Do[*kmsg.DeleteRecordsResponse](c.Brokers[1].Dial(), 2, kafkatest.DeleteRecordsRequest(topic, 0, 1))
		c.Brokers[1].Kill()
		c.WaitForISR(topic, 0, 2)
		c.write("second", 8)
		c.awaitOffloaded(2)

		// Without the objects, the new replica can get nothing from the store, not even through its leader.
		objects, _ := filepath.Glob(filepath.Join(c.bucket, topic+"-*")) // the pattern is valid
		hidden := filepath.Join(t.TempDir(), "hidden")
		brokertest.Must(t, os.Rename(objects[0], hidden))
		c.Dirs[1] = t.TempDir()
		c.Start(1)
		c.WaitForISR(topic, 0, 1, 2)
		if _, end, _ := c.log(1).EpochEnd(0); end != 12 || c.localStart(1) != 16 {
			t.Fatalf("the new replica starts locally at %d, and its first epoch ends at %d", c.localStart(1), end)
		}
		brokertest.Must(t, os.CopyFS(objects[0], os.DirFS(hidden)))

		if r := c.wantServedBy(1, 1).Produce(topic, 0, retried(2)); r.ErrorCode != 0 || r.BaseOffset != 2 {
			t.Errorf("the retry of a remote batch gets error %d and offset %d", r.ErrorCode, r.BaseOffset)
		}
	})
}

func TestAReplicaThatWasAwaySkipsTheRemoteRecords(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startTieredCluster(t)
		c.write("first", 9)
		c.awaitOffloaded(1, 2)
		c.Brokers[2].Kill()
		c.WaitForISR(topic, 0, 1)
		c.write("second", 9)
		c.awaitOffloaded(1)
		c.Start(2)
		c.wantServedBy(2, 0)
	})
}

func TestADamagedTieredReplicaIsRebuiltFromTheLocalStart(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startTieredCluster(t)
		c.write("first", 12)
		c.awaitOffloaded(1, 2)
		brokertest.Must(t, os.Remove(filepath.Join(c.dir(2), "00000000000000000008.log")))
		waittest.Until(t, func() error { return waittest.Equal(c.scrubbed(2).Repairs, 1) })
		c.wantServedBy(2, 0)
	})
}

func TestAnUncleanElectionBelowTheLocalStartKeepsTheOlderRecords(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startTieredCluster(t, "unclean.leader.election.enable", "true")
		c.write("kept", 9) // the histories part inside a segment
		c.awaitOffloaded(1, 2)
		c.Brokers[2].Kill()
		c.WaitForISR(topic, 0, 1)
		c.write("lost", 9)
		c.awaitOffloaded(1)
		c.Brokers[1].Kill()

		c.Start(2)
		c.WaitForISR(topic, 0, 2)
		c.values = c.values[:9]
		c.write("new", 11)
		c.awaitOffloaded(2)
		c.Start(1)
		c.wantServedBy(1, 0)
	})
}

func TestEveryReplicaLosesItsMarkWhenTieringIsTurnedOff(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startTieredCluster(t)
		c.write("first", 12)
		c.awaitOffloaded(1, 2)
		c.Controller().Dial().IncrementalAlter(kmsg.ConfigResourceTypeTopic, topic, false,
			kafkatest.Set("remote.storage.enable", "false"), kafkatest.Set("remote.log.delete.on.disable", "true"))
		for _, id := range []int32{1, 2} {
			waittest.For(t, func() bool {
				_, err := os.Stat(filepath.Join(c.dir(id), log.TierDir))
				return os.IsNotExist(err)
			})
		}
		c.wantServedBy(2, 8)
	})
}

func TestATieredReplicaKeepsItsStartUnderALeaderWithoutTiering(t *testing.T) {
	run(t, func(h *harness) {
		s := newSource(h, "a", nil)
		tiered := h.replicas.Catalog().ByName("a")
		h.must(h.replicas.Configure(tiered, map[string]string{"remote.storage.enable": "true"}))
		s.start, s.end = 10, 20
		s.send(10, 10, 20)
		s.start, s.end = 30, 40
		s.nextFetch(20).reply(part{topic: "a", err: kerr.OffsetOutOfRange})
		s.nextFetch(20)
		if start := tiered.Partition(0).Log.StartOffset(); start != 0 || !strings.Contains(h.logged.String(), "topic is tiered") {
			h.t.Errorf("the log starts at %d, or the reason is not logged", start)
		}
	})
}
