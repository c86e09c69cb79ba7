package integration_test

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"gregor/broker/internal/testkit/brokertest"
	"gregor/internal/testkit/waittest"
	"gregor/log"
)

// fillCommitLog produces until a broker's commit log has the last record. It returns the file and all values.
func (c repairCluster) fillCommitLog(id int32) (path string, values []string) {
	path, values = filepath.Join(c.Dirs[id], "gregor-commitlog"), []string{"first", "second"}
	waittest.For(c.T, func() bool {
		value := fmt.Sprint("record ", len(values))
		c.produce(value)
		values = append(values, value)
		frames, _ := os.ReadFile(path) // it is created in the background
		return bytes.Contains(frames, []byte(value))
	})
	return path, values
}

func TestLeaderThatLostItsCommitLogInAPowerCutCatchesUp(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startCluster(t, 2, 1, 0)
		path, values := c.fillCommitLog(2)
		c.killAll()
		brokertest.Must(t, os.Truncate(path, 0), os.Truncate(c.segment(2), int64(len(c.read(2))-1)))
		for _, id := range c.replicas {
			c.Start(id)
		}
		c.wantRepaired(values...)
	})
}

func TestOnlyInSyncReplicaWithoutItsCommitLogWaitsForTheOperator(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startCluster(t, 2, 1)
		c.Brokers[1].Kill()
		c.WaitForISR(topic, 0, 2)
		path, values := c.fillCommitLog(2)
		c.Brokers[2].Kill()
		brokertest.Must(t, os.Remove(path))
		c.Start(2)
		awaitOffline(c, 2)

		c.Brokers[2].Stop()
		brokertest.Must(t, os.Remove(filepath.Join(c.dir(2), log.LossFile)))
		c.Start(2)
		c.Start(1)
		c.wantRepaired(values...)
	})
}
