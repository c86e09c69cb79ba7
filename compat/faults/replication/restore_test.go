package replication

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"
)

// restoreFaults set one broker back to an earlier copy of its directory. They differ in what the others do meanwhile.
func (c *campaign) restoreFaults() []fault {
	return []fault{
		{name: "restore a backup", begin: c.restoreAfter((*node).kill), alone: true, tolerated: true},
		{name: "restore a backup after all are killed", begin: c.restoreAfter(c.killAll), alone: true},
		{name: "restore a backup after all are stopped", begin: c.restoreAfter(c.stopAll), alone: true},
	}
}

// restoreAfter returns a fault that takes the victim down with halt, and puts back either a recent copy of its
// directory or one from an earlier round.
func (c *campaign) restoreAfter(halt func(*node)) func(*node) func() {
	return func(n *node) func() {
		if n.backup == "" || c.random.IntN(2) == 0 {
			c.backUpDuringLoad(n)
		}
		halt(n)
		n.restore()
		// A restored node may have to wait for all others, so no start waits for the one before it to be ready.
		for _, n := range c.shuffled() {
			if n.running == nil {
				c.note("  starting %v", n)
				n.launch(gregor)
				time.Sleep(time.Duration(c.random.IntN(4)) * 500 * time.Millisecond)
			}
		}
		c.awaitReady()
		return nil
	}
}

// backUpDuringLoad makes a copy that lacks acknowledged records by the time it returns.
func (c *campaign) backUpDuringLoad(n *node) {
	if c.random.IntN(2) == 0 {
		c.note("  copying the stopped %v", n)
		n.stop()
		n.backUp()
		n.start(gregor)
	} else {
		c.note("  taking a snapshot of the running %v", n)
		c.responses.Separate(n.id)
		resume := pause(n)
		c.await(fmt.Sprint(n, " to stand still"), func(context.Context) error { return n.frozen() })
		n.backUp()
		resume()
	}
	c.awaitRecovery()
}

// frozen fails while a thread of a broker that was sent SIGSTOP still runs or is in a system call.
func (n *node) frozen() error {
	threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/stat", n.pid())) // the pattern is valid
	for _, thread := range threads {
		stat, err := os.ReadFile(thread)
		if err != nil && !errors.Is(err, os.ErrNotExist) && !errors.Is(err, syscall.ESRCH) {
			return err
		}
		if err == nil && !bytes.Contains(stat, []byte(") T ")) {
			return fmt.Errorf("a thread has not stopped: %.40s", stat)
		}
	}
	return nil
}

// backUp copies the directory of a broker that is down or paused, in place of any earlier copy.
func (n *node) backUp() {
	if n.backup == "" {
		n.backup = filepath.Join(n.t.TempDir(), "backup")
	}
	must(n.t, os.RemoveAll(n.backup))
	copyDirectory(n.t, n.dir, n.backup)
}

// restore replaces the directory of a broker that is down with its copy.
func (n *node) restore() {
	wipe(n)
	copyDirectory(n.t, n.backup, n.dir)
}

// copyDirectory copies as an operator would, keeping the times of files, and then syncs: a power cut in a later round
// must not take back parts of a restore.
func copyDirectory(t *testing.T, from, to string) {
	t.Helper()
	for _, command := range [][]string{{"cp", "-a", from, to}, {"sync", "--file-system", to}} {
		if out, err := exec.Command(command[0], command[1:]...).CombinedOutput(); err != nil {
			t.Fatalf("%v: %v: %s", command, err, out)
		}
	}
}
