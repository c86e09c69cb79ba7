package integration_test

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"gregor/broker"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/log"
)

// fillCommitLog produces until a broker's commit log has the last record. It returns the file and all values.
func (c repairCluster) fillCommitLog(id int32) (path string, values []string) {
	path, values = filepath.Join(c.Dirs[id], "gregor-commitlog"), []string{"first", "second"}
	kafkatest.WaitFor(c.T, func() bool {
		value := fmt.Sprint("record ", len(values))
		c.produce(value)
		values = append(values, value)
		frames, _ := os.ReadFile(path) // it is created in the background
		return bytes.Contains(frames, []byte(value))
	})
	return path, values
}

func TestLeaderThatLostItsCommitLogInAPowerCutCatchesUp(t *testing.T) {
	c := startCluster(t, 2, 1, 0)
	path, values := c.fillCommitLog(2)
	c.killAll()
	brokertest.Must(t, os.Truncate(path, 0), os.Truncate(c.segment(2), int64(len(c.read(2))-1)))
	for _, id := range c.replicas {
		c.Start(id, broker.Config{})
	}
	c.wantRepaired(values...)
}

func TestOnlyInSyncReplicaWithoutItsCommitLogWaitsForTheOperator(t *testing.T) {
	c := startCluster(t, 2, 1)
	c.Brokers[1].Kill()
	c.WaitForISR(topic, 0, 2)
	path, values := c.fillCommitLog(2)
	c.Brokers[2].Kill()
	brokertest.Must(t, os.Remove(path))
	c.Start(2, broker.Config{})
	awaitOffline(c, 2)

	c.Brokers[2].Stop()
	brokertest.Must(t, os.Remove(filepath.Join(c.dir(2), log.LossFile)))
	c.Start(2, broker.Config{})
	c.Start(1, broker.Config{})
	c.wantRepaired(values...)
}
