package replication

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"gregor/compat/internal/volume"
)

// fault is one way to hurt the cluster.
type fault struct {
	name string
	// begin applies the fault and returns what ends it, or nil. The campaign itself starts the brokers that are down.
	begin func(victim *node) (end func())
	// afterwards runs when all brokers are up again.
	afterwards func()

	everywhere bool // it has no victim
	alone      bool // it meets a healthy cluster and no second fault, for example because it destroys a copy
	needsDisks bool
	tolerated  bool // without a second fault, acks=all must get through while it lasts
}

func (c *campaign) faults() []fault {
	return slices.Concat(c.networkFaults(), c.store.faults(c), c.restoreFaults(), c.clockFaults(), []fault{
		{name: "kill", begin: act((*node).kill), tolerated: true},
		{name: "stop", begin: act((*node).stop), tolerated: true},
		{name: "pause", begin: pause, tolerated: true},
		{name: "rolling restart", begin: act(c.rollingRestart), everywhere: true, alone: true},
		{name: "stop all in order", begin: act(c.stopAll), alone: true},
		{name: "stop all, and start two", begin: act(c.stopAllAndStartTwo), alone: true},
		{name: "long absence", begin: act(c.longAbsence), afterwards: c.awaitHistoryOfKeys, alone: true},
		{name: "kill all", begin: act(c.killAll), everywhere: true},
		{name: "power cut", begin: act(c.powerCut), everywhere: true, needsDisks: true},

		{name: "wipe", begin: c.destroy(wipe), alone: true},
		{name: "corrupt a segment", begin: c.destroy(c.corrupt), alone: true},
		{name: "shorten a segment", begin: c.destroy(c.shorten), alone: true},
		{name: "fill the disk", begin: fillDisk, needsDisks: true},
		{name: "fail the disk", begin: failDisk, needsDisks: true, alone: true, tolerated: true},

		{name: "recreate a topic", begin: act(c.beginDeletion), afterwards: c.recreate, everywhere: true},
	})
}

// act makes a fault of something that needs no undoing.
func act(f func(*node)) func(*node) func() {
	return func(n *node) func() { f(n); return nil }
}

func inOrder(steps ...func()) func() {
	return func() {
		for _, step := range steps {
			step()
		}
	}
}

func pause(n *node) func() {
	n.signal(syscall.SIGSTOP)
	return func() { n.signal(syscall.SIGCONT) }
}

func (l *load) rollingRestart(*node) {
	for _, n := range l.cluster.nodes {
		n.stop()
		n.start(gregor)
		l.cluster.awaitHealthy()
	}
}

// stopAll stops the brokers one after the other, and the victim last.
func (c *campaign) stopAll(last *node) {
	for _, n := range c.shuffled() {
		if n != last {
			n.stop()
		}
	}
	last.stop()
}

// stopAllAndStartTwo requires that the cluster works without the broker that stopped last.
func (c *campaign) stopAllAndStartTwo(last *node) {
	c.stopAll(last)
	c.start(gregor, c.others(last))
	c.note("  acks=all gets through after %v", c.awaitProgress("all-1 to "+plainTopic))
}

// killAll signals all brokers before it waits for any, so that none sees another die.
func (c *cluster) killAll(*node) {
	for _, n := range c.nodes {
		n.signal(syscall.SIGKILL)
	}
	for _, n := range c.nodes {
		n.kill()
	}
}

func (l *load) powerCut(*node) {
	l.cluster.cutPower()
	l.checkDisks()
}

// cutPower kills all brokers and drops what their kernels and the caches of their disks had not yet written.
func (c *cluster) cutPower() {
	c.killAll(nil)
	for _, n := range c.nodes {
		n.disk.Fail(c.t)
	}
	for _, n := range c.nodes {
		n.disk.Remount(c.t)
	}
}

func fillDisk(n *node) func() {
	ballast := volume.Fill(n.t, n.disk.Dir, 0)
	return func() {
		must(n.t, os.RemoveAll(ballast)) // a power cut may have removed it
		// Otherwise the next power cut could bring it back.
		dir, err := os.Open(n.disk.Dir)
		must(n.t, err)
		defer dir.Close()
		must(n.t, dir.Sync())
	}
}

// failDisk makes every write and sync fail until the machine is rebooted.
func failDisk(n *node) func() {
	n.disk.Fail(n.t)
	return func() {
		n.kill()
		n.disk.Remount(n.t)
	}
}

// destroy kills a broker and damages its directory, provided that every partition has another in-sync replica.
func (c *campaign) destroy(damage func(*node)) func(*node) func() {
	return func(n *node) func() {
		n.kill()
		var s snapshot
		c.await("the metadata", func(ctx context.Context) (err error) {
			s, err = c.describe(ctx, c.others(n)[0])
			return err
		})
		for name, p := range s.partitions {
			if slices.Equal(p.ISR, []int32{n.id}) {
				c.note("%v is spared, because it is the last in-sync replica of %v", n, name)
				return nil
			}
		}
		damage(n)
		return nil
	}
}

func wipe(n *node) { must(n.t, os.RemoveAll(n.dir)) }

// someSegments returns the segments of one partition that have data.
func (c *campaign) someSegments(n *node) []string {
	return slices.DeleteFunc(n.segments(partition{plainTopic, c.random.Int32N(partitionsPerTopic)}), func(file string) bool {
		info, err := os.Stat(file)
		return err != nil || info.Size() == 0
	})
}

// corrupt flips bits in the last record of a segment. A broker does not read old segments by itself, so the recovery
// points are removed too, which makes its start check everything.
func (c *campaign) corrupt(n *node) {
	files := c.someSegments(n)
	file := files[int(c.random.Float64()*float64(len(files)))]
	data, err := os.ReadFile(file)
	must(c.t, err)
	data[len(data)-2] ^= 0x55
	must(c.t, os.WriteFile(file, data, 0o644))
	must(c.t, os.RemoveAll(filepath.Join(n.dir, "recovery-point-offset-checkpoint")))
}

// shorten cuts the newest segment in half, as a disk does that lies about its syncs.
func (c *campaign) shorten(n *node) {
	files := c.someSegments(n)
	info, err := os.Stat(files[len(files)-1])
	must(c.t, err)
	must(c.t, os.Truncate(files[len(files)-1], info.Size()/2))
}
