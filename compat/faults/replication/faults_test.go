package replication

import (
	"slices"
	"syscall"
	"time"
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
	long       bool // it takes too long for the short campaign
	unattended bool // it is always watched, so the administrator does nothing meanwhile
	separates  bool // its victim, or every broker if it has none, may not hear that it was replaced

	// These say what must hold if there is no second fault.
	tolerated bool          // acks=all gets through while it lasts, and not only afterwards
	answers   bool          // the victim still answers its clients, so it has to send them to the new leaders
	shortest  time.Duration // how long it must last in the long campaign to have its full effect
}

func (c *campaign) faults() []fault {
	return slices.Concat(c.networkFaults(), c.store.faults(c), c.restoreFaults(), c.clockFaults(), c.nameFaults(),
		diskFaults(), c.damageFaults(), c.membershipFaults(), c.bucketFaults(), c.processFaults())
}

func (c *campaign) processFaults() []fault {
	return []fault{
		{name: "kill", begin: act((*node).kill), tolerated: true},
		{name: "stop", begin: act((*node).stop), tolerated: true},
		{name: "pause", begin: pause, tolerated: true, separates: true},
		{name: "rolling restart", begin: act(c.rollingRestart), everywhere: true, alone: true, tolerated: true},
		{name: "stop all in order", begin: act(c.stopAll), alone: true},
		{name: "stop all, and start all but the last", begin: act(c.stopAllAndStartOthers), alone: true},
		{name: "long absence", begin: act(c.longAbsence), afterwards: c.awaitHistoryOfKeys, alone: true, tolerated: true},
		{name: "kill all", begin: act(c.killAll), everywhere: true},
		{name: "power cut", begin: act(c.powerCut), everywhere: true, needsDisks: true},

		{name: "recreate a topic", begin: act(c.beginDeletion), afterwards: c.recreate, everywhere: true, tolerated: true},
	}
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

// stopAllAndStartOthers requires that the cluster works without the broker that stopped last.
func (c *campaign) stopAllAndStartOthers(last *node) {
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
