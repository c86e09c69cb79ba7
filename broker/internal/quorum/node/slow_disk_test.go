package node_test

import (
	"log/slog"
	"testing"
	"time"

	"gregor/broker/internal/core/diskwatch"
	"gregor/broker/internal/core/health"
	"gregor/broker/internal/quorum/node"
	"gregor/broker/internal/quorum/quorumtest"
	"gregor/log/vfs/crashfs"
	"gregor/log/vfs/faultfs"
)

func TestLeaderWithSlowDiskHandsOver(t *testing.T) { slowDownLeader(t, 3, true) }

func TestLeaderWithSlowDiskStaysIfItsVoteIsNeeded(t *testing.T) { slowDownLeader(t, 2, false) }

func slowDownLeader(t *testing.T, voters int, wantMove bool) {
	logs, watches := map[int32]*disk{}, map[int32]*diskwatch.FS{}
	simulate(t, voters, func(t *testing.T, c *quorumtest.Cluster) {
		register(t, c)
		slow := c.Leader()
		logs[slow].delay.Store(int64(3 * electionTimeout))
		watch := watches[slow]
		must(t, watch.MkdirAll("/d"))
		watch.SetPeers([]diskwatch.Pace{{Asks: true, Latency: time.Millisecond}})
		defer watch.Start(diskwatch.Config{
			MeasureSpace: func() {}, Checks: new(health.Checks), Logger: slog.New(slog.DiscardHandler),
		})()
		pass(30 * time.Second)
		logs[slow].delay.Store(0)
		if moved := c.Leader() != slow; moved != wantMove {
			t.Errorf("with %d voters, the leadership has moved: %v", voters, moved)
		}
		requireRegistered(t, c, c.IDs()...)
	}, func(c *node.Config) {
		files := faultfs.New(crashfs.New())
		files.Observe(func(faultfs.Op) { stall(200 * time.Millisecond) })
		id := c.Store.Identity.Self.Node
		logs[id], watches[id] = &disk{LogStore: c.Store.Log}, diskwatch.New(files, []string{"/d"}, 3*time.Second)
		c.Store.Log, c.Disks = logs[id], watches[id]
	})
}
