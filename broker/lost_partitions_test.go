package broker_test

import (
	"os"
	"path/filepath"
	"testing"

	"gregor/broker"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/problem"
	"gregor/log/batch"
)

const lostPartitionsFile = "gregor-partitions-lost.txt"

func TestPartitionsOfDroppedDirectoryAreReported(t *testing.T) {
	kept, dropped := t.TempDir(), t.TempDir()
	b := brokertest.Start(t, kept+","+dropped)
	b.Dial().CreateTopic("a", 2)
	b.Stop()

	note := filepath.Join(kept, lostPartitionsFile)
	for range 2 {
		b = brokertest.Start(t, kept)
		b.AwaitStuck(problem.PartitionsLost, "gregor repair partitions_lost")
		b.Stop()
	}
	if listed, err := os.ReadFile(note); string(listed) != "a-1\n" {
		t.Errorf("the note has %q (%v)", listed, err)
	}
	brokertest.Must(t, os.Remove(note))
	brokertest.Start(t, kept).AwaitUnstuck(problem.PartitionsLost)
}

func TestDroppedDirectoryComesBackAsAdvised(t *testing.T) {
	kept, dropped := t.TempDir(), t.TempDir()
	b := brokertest.Start(t, kept+","+dropped)
	b.Dial().CreateTopic("a", 2)
	b.Dial().Produce("a", 1, kafkatest.Batch(t, batch.None, kafkatest.NewRecord("k", "old", kafkatest.NowMillis())))
	b.Stop()
	brokertest.Start(t, kept).Stop()

	brokertest.Must(t, os.RemoveAll(filepath.Join(kept, "a-1")), os.Remove(filepath.Join(kept, lostPartitionsFile)))
	b = brokertest.Start(t, kept+","+dropped)
	b.AwaitUnstuck(problem.PartitionsLost)
	if got := kafkatest.Values(t, b.Dial().Fetch("a", 1, 0, 0).RecordBatches, 0); len(got) != 1 {
		t.Errorf("the partition has %v", got)
	}
}

func TestDroppingAnEmptyDirectoryIsNoLoss(t *testing.T) {
	kept := t.TempDir()
	b := brokertest.Start(t, kept+","+t.TempDir())
	b.Dial().CreateTopic("a", 1)
	b.Stop()
	brokertest.Start(t, kept).AwaitUnstuck(problem.PartitionsLost)
}

func TestNewDiskReportsOnlyUnreplicatedPartitions(t *testing.T) {
	c := brokertest.NewCluster(t, 2).OnZooKeeper().StartAll()
	c.CreateTopic("single", []int32{1})
	c.CreateTopic("replicated", []int32{0, 1})
	c.Brokers[1].Stop()
	c.Dirs[1] = t.TempDir()
	c.StartWith(1, broker.Config{}).AwaitStuck(problem.PartitionsLost, lostPartitionsFile)
	if listed, err := os.ReadFile(filepath.Join(c.Dirs[1], lostPartitionsFile)); string(listed) != "single-0\n" {
		t.Errorf("the note has %q (%v)", listed, err)
	}
}

// As after an upgrade, no earlier start has recorded the number of directories.
func TestPartitionsMissingAtTheFirstStartAreReported(t *testing.T) {
	dir, _ := unpack(t, "kafka-2.8.2/2.8.zip")
	_, err := broker.ImportKafka(t.Context(), broker.Import{Dirs: []string{dir}})
	brokertest.Must(t, err, os.RemoveAll(filepath.Join(dir, "old-0")))
	brokertest.Start(t, dir).AwaitStuck(problem.PartitionsLost, lostPartitionsFile)
}

func TestPartitionsThatAnImportMayMissAreNotReported(t *testing.T) {
	dir, _ := unpack(t, "kafka-2.8.2/2.8.zip")
	brokertest.Must(t, os.RemoveAll(filepath.Join(dir, "old-0")))
	second := t.TempDir()
	_, err := broker.ImportKafka(t.Context(), broker.Import{Dirs: []string{dir, second}, AllowMissing: true})
	brokertest.Must(t, err)
	brokertest.Start(t, dir+","+second).AwaitUnstuck(problem.PartitionsLost)
}
