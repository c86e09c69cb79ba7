package broker_test

import (
	"os"
	"path/filepath"
	"testing"

	"gregor/broker"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/internal/problem"
)

const lostPartitionsFile = "gregor-partitions-lost.txt"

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
