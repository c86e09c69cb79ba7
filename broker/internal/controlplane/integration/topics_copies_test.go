package integration_test

import (
	"os"
	"path/filepath"
	"testing"

	"gregor/broker/internal/integrity/setaside"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/internal/testkit/waittest"
	"gregor/log/logdir"
	"gregor/log/vfs"
)

// setCopyAside makes a directory as a repair leaves it. The zero id makes one without an id.
func setCopyAside(t testing.TB, logDir, key string, id [16]byte) string {
	dir := filepath.Join(logDir, setaside.Name(logdir.TopicPartition{Topic: "copied"}, key))
	brokertest.Must(t, os.Mkdir(dir, 0o755), os.WriteFile(filepath.Join(dir, "00000000000000000000.log"), []byte(key), 0o600))
	brokertest.Must(t, logdir.WriteTopicID(vfs.OS(), dir, id))
	return dir
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

func TestDeletingATopicDeletesItsCopiesOnEveryNode(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		q := start(t)
		q.CreateTopic("copied", []int32{0}) // the other nodes have only copies
		id := q.Controller().Partition("copied", 0).Topic.ID
		q.StopAll()
		var own, others []string
		for _, dir := range q.Dirs {
			own = append(own, setCopyAside(t, dir, "own", id))
			others = append(others, setCopyAside(t, dir, "earlier", [16]byte{7}), setCopyAside(t, dir, "unknown", [16]byte{}))
		}
		q.StartAll()
		absent := (q.Controller().NodeID() + 1) % 3
		q.Brokers[absent].Stop()
		deleteTopics(t, q, "copied")
		awaitFreeName(t, q, "copied")
		q.Start(absent)

		for node, dir := range own {
			waittest.Until(t, func() error { return waittest.Equal(tombstones(t, q, int32(node)), 0) })
			if exists(dir) {
				t.Errorf("node %d keeps %s", node, dir)
			}
		}
		for _, dir := range others {
			if !exists(dir) {
				t.Errorf("%s is gone, although it is not known to be of the deleted topic", dir)
			}
		}
	})
}
