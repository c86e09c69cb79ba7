package node_test

import (
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"testing"

	"golang.org/x/sys/unix"

	"gregor/broker/internal/quorum/quorumtest"
	"gregor/broker/internal/quorum/store"
	"gregor/internal/meta"
	"gregor/internal/testkit/waittest"
)

// divertLog makes the descriptor of a node's raft.db refer to a device, until restore is called.
func divertLog(t *testing.T, dir, device string) (restore func()) {
	t.Helper()
	path, err := filepath.EvalSymlinks(filepath.Join(dir, store.DirName, "raft.db"))
	must(t, err)
	descriptors, err := os.ReadDir("/proc/self/fd")
	must(t, err)
	for _, d := range descriptors {
		if target, _ := os.Readlink("/proc/self/fd/" + d.Name()); target != path {
			continue
		}
		fd, _ := strconv.Atoi(d.Name())
		saved, err := unix.Dup(fd)
		must(t, err)
		other, err := unix.Open(device, unix.O_RDWR, 0)
		must(t, errors.Join(err, unix.Dup3(other, fd, 0), unix.Close(other)))
		return func() { must(t, errors.Join(unix.Dup3(saved, fd, 0), unix.Close(saved))) }
	}
	t.Fatalf("%s is not open", path)
	return nil
}

func TestLeaderSurvivesElectionOnFullDisk(t *testing.T) {
	simulate(t, 3, func(t *testing.T, c *quorumtest.Cluster) {
		register(t, c)
		leader, other := c.Leader(), c.Node(c.Followers()[0])
		restore := divertLog(t, c.Dir(leader), "/dev/full")
		waittest.Until(t, func() error { return other.Sync(t.Context()) })
		pass(5 * sessionTimeout)
		restore()
		waittest.Until(t, func() error { return c.Node(leader).Sync(t.Context()) })
	})
}

func TestFailedSyncStopsTheNode(t *testing.T) {
	simulate(t, 3, func(t *testing.T, c *quorumtest.Cluster) {
		register(t, c)
		leader, other := c.Leader(), c.Node(c.Followers()[0])
		restore := divertLog(t, c.Dir(leader), "/dev/null") // takes writes, and fails fdatasync
		waittest.Until(t, func() error { return other.Sync(t.Context()) })
		restore()
		if err := c.Node(leader).Sync(t.Context()); !errors.Is(err, meta.ErrFailed) || !isClosed(c.Node(leader).Done()) {
			t.Errorf("got %v, want ErrFailed", err)
		}
		timeUntilGone(t, other, leader)
		c.Restart(leader)
		create(t, c.Node(leader), "/a")
	})
}
