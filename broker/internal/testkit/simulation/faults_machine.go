package simulation

import (
	"io/fs"
	"slices"
	"sync/atomic"
	"syscall"
	"time"

	"gregor/log/vfs/faultfs"
)

const wrongClock = "wrong-clock"

// gate holds up the goroutines that pass it while it is shut. The zero value is open.
type gate struct {
	opened atomic.Pointer[chan struct{}]
	// period, unless it is 0, has the gate open only for the first timeSlice of each such time.
	period atomic.Int64
}

// timeSlice is how long a process that lacks CPU runs at a time.
const timeSlice = 10 * time.Millisecond

// shut does nothing if the gate is shut already.
func (g *gate) shut() (open func()) {
	opened := make(chan struct{})
	if !g.opened.CompareAndSwap(nil, &opened) {
		return func() {}
	}
	return func() {
		g.opened.Store(nil)
		close(opened)
	}
}

func (g *gate) pass() {
	if opened := g.opened.Load(); opened != nil {
		<-*opened
	}
	if period := g.period.Load(); period > 0 {
		if phase := time.Now().UnixNano() % period; phase >= int64(timeSlice) {
			time.Sleep(time.Duration(period - phase))
		}
	}
}

// beginPause stops a process as SIGSTOP does. Its machine still accepts connections and data. Go cannot stop a
// goroutine from outside, so each stops when it next uses the disk, the network or the wall clock.
func (r *run) beginPause(n *node) func() {
	d := n.disk
	r.responses.Separate(n.id)
	d.onRepair(d.paused.shut())
	return d.repair
}

// beginStarving lets a process run only for a small part of the time, as a limit on its CPU does.
func (r *run) beginStarving(n *node) func() {
	d, period := n.disk, oneOf[time.Duration](r.random, 100, 100, 250, 500)*time.Millisecond
	r.journal.printf("%s runs for %v in every %v", n.name(), timeSlice, period)
	d.paused.period.Store(int64(period))
	d.onRepair(func() { d.paused.period.Store(0) })
	return d.repair
}

// beginWrongClock sets a clock ahead or back. A cluster outvotes only one, so all such faults of a run go to one node.
func (r *run) beginWrongClock(n *node) func() {
	if !slices.Contains(r.nodes, r.badClock) {
		r.badClock = n
	}
	n = r.badClock
	offset := oneOf(r.random, 3*time.Second, 20*time.Second, 2*time.Hour, 30*24*time.Hour)
	offset *= oneOf[time.Duration](r.random, 1, -1)
	r.journal.printf("the clock of %s is wrong by %v", n.name(), offset)
	n.clockOffset.Store(int64(offset))
	return func() {
		r.wrongTimes.Store(n.name(), max(r.latestWrongTime(n.name()), time.Now().Add(offset).UnixMilli()))
		n.clockOffset.Store(0)
	}
}

// latestWrongTime returns the latest time, in Unix milliseconds, that a node's clock showed before it was set right.
func (r *run) latestWrongTime(node string) int64 {
	stored, _ := r.wrongTimes.Load(node)
	ms, _ := stored.(int64)
	return ms
}

// raftDisk is the state of the disk under raft.db, whose bytes are in a real file.
type raftDisk struct {
	hung       gate
	slow, full atomic.Bool
	// failures is how many of the next writes fail with an I/O error.
	failures atomic.Int64
	// gone says that the process has ended or lost its power.
	gone atomic.Bool
}

// writeRaft is called before each transaction on raft.db. bbolt stores one either whole or not at all, so a crash
// loses the one that is waiting here.
func (d *disk) writeRaft() error {
	const name = "raft.db"
	d.paused.pass()
	d.raft.hung.pass()
	if d.raft.slow.Load() {
		time.Sleep(slowSyncTime)
	}
	time.Sleep(d.soundSyncTime())
	d.fuse.pass(faultfs.Op{Kind: faultfs.Sync, Name: name}, d.stored)
	switch {
	case d.raft.gone.Load():
		return &fs.PathError{Op: "write", Path: name, Err: fs.ErrClosed}
	case d.raft.full.Load():
		return &fs.PathError{Op: "write", Path: name, Err: syscall.ENOSPC}
	case d.raft.failures.Add(-1) >= 0:
		d.refused.Store(true)
		d.broken.Store(true)
		return &fs.PathError{Op: "sync", Path: name, Err: syscall.EIO}
	}
	return nil
}

func (d *disk) hangRaft() { d.onRepair(d.raft.hung.shut()) }

func (d *disk) slowDownRaft() { d.setUntilRepair(&d.raft.slow) }

func (d *disk) fillRaft() {
	d.refused.Store(true)
	d.setUntilRepair(&d.raft.full)
}

func (r *run) beginSlowRaftDisk(n *node) func() {
	return onDisk(oneOf(r.random, (*disk).hangRaft, (*disk).slowDownRaft))(r, n)
}

func (r *run) beginFailedRaftWrites(n *node) func() {
	d := n.disk
	d.raft.failures.Store(oneOf[int64](r.random, 1, 1<<30))
	d.onRepair(func() { d.raft.failures.Store(0) })
	return r.restartingIfBroken(n)
}

// onBothDisks is onDisk for a fault that reaches raft's files too, unless the draw gives them a disk of their own.
func onBothDisks(ofLogs, ofRaft func(*disk)) func(*run, *node) func() {
	return func(r *run, n *node) func() {
		if !r.draw.ownRaftDisk {
			ofRaft(n.disk)
		}
		return onDisk(ofLogs)(r, n)
	}
}
