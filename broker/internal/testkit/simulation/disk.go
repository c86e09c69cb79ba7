package simulation

import (
	"math/rand/v2"
	"path/filepath"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"gregor/log/vfs/crashfs"
	"gregor/log/vfs/faultfs"
)

// maxSyncTime limits the random time that a sync of a healthy disk takes.
const maxSyncTime = 4 * time.Millisecond

const commitLogName = "gregor-commitlog"

// disk is the file system of one process. A crash leaves the process with this one, and gives the next a clone.
type disk struct {
	*faultfs.FS
	stored *crashfs.FS // the same files, without faults or delays
	full   atomic.Bool
	slow   atomic.Bool
	// refused says that a call may have failed, and broken that one has failed with an I/O error.
	refused, broken atomic.Bool
	fuse            fuse
	raft            raftDisk
	degraded        degradation
	// paused is shut while the process is stopped.
	paused gate

	node    string
	logDirs []string
	space   *space
	// atMost has an upper limit of the bytes in each log directory, so that few writes need a measurement.
	atMost []atomic.Int64

	mu     sync.Mutex
	random *rand.Rand
	undo   []func()
}

// newDiskOf returns a disk for the next process of a node.
func (r *run) newDiskOf(n *node, stored *crashfs.FS) *disk {
	seed, slowReads := n.random.Uint64(), r.options.Readers
	reads := newLatency(seed, readTime)
	d := &disk{FS: faultfs.New(stored), stored: stored, random: rand.New(rand.NewPCG(seed, 0))}
	d.fuse.released = make(chan struct{})
	d.node = n.name()
	d.logDirs, d.space, d.atMost = n.logDirs, r.space, make([]atomic.Int64, len(n.logDirs))
	if r.space.size.Load() > 0 {
		for i := range d.logDirs {
			d.measure(i)
		}
		d.Add(faultfs.Rule{Match: d.overflows, Err: syscall.ENOSPC})
	}
	d.Observe(func(op faultfs.Op) {
		d.paused.pass()
		switch {
		case isSync(op):
			time.Sleep(d.syncTime() + d.degraded.delay())
		case isCommitLogWrite(op) && !d.slow.Load():
			time.Sleep(d.syncTime() / 2) // so that frames in flight reach the file in any order
		case slowReads && isRead(op):
			time.Sleep(reads.of(op.Name))
		}
		d.fuse.pass(op, stored)
	})
	return d
}

func (d *disk) syncTime() time.Duration {
	if d.slow.Load() {
		return slowSyncTime
	}
	return d.soundSyncTime()
}

func (d *disk) soundSyncTime() time.Duration {
	d.mu.Lock()
	defer d.mu.Unlock()
	return 1 + time.Duration(d.random.Int64N(int64(maxSyncTime)))
}

func isSync(op faultfs.Op) bool {
	return op.Kind == faultfs.Sync || op.Kind == faultfs.SyncDir || op.Kind == faultfs.SyncAll
}

func isRead(op faultfs.Op) bool {
	return op.Kind == faultfs.Read || op.Kind == faultfs.Open || op.Kind == faultfs.OpenRead
}

func isCommitLogWrite(op faultfs.Op) bool {
	return op.Kind == faultfs.Write && filepath.Base(op.Name) == commitLogName
}

func isChange(op faultfs.Op) bool { return op.Kind.Changes() }

func needsSpace(op faultfs.Op) bool {
	return op.Kind == faultfs.Write || op.Kind == faultfs.Create || op.Kind == faultfs.Preallocate
}

// hang blocks the calls that match until repair.
func (d *disk) hang(match func(faultfs.Op) bool) {
	release := make(chan struct{})
	d.onRepair(d.Add(faultfs.Rule{Match: match, Block: release}), func() { close(release) })
}

// fill takes all free space until repair.
func (d *disk) fill() {
	d.full.Store(true)
	d.refused.Store(true)
	d.noteFilled()
	d.onRepair(d.Add(faultfs.Rule{Match: needsSpace, Err: syscall.ENOSPC}), func() {
		d.full.Store(false)
		d.noteFilled()
	})
}

func (d *disk) noteFilled() { d.space.note(d.subjectsIn(d.logDirs...), 1, 1) }

// slowDown makes syncs slow until repair.
func (d *disk) slowDown() { d.setUntilRepair(&d.slow) }

func (d *disk) setUntilRepair(fault *atomic.Bool) {
	fault.Store(true)
	d.onRepair(func() { fault.Store(false) })
}

func (d *disk) isFaulty() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return len(d.undo) > 0 || d.broken.Load()
}

func (d *disk) onRepair(undo ...func()) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.undo = append(d.undo, undo...)
}

// repair ends all faults.
func (d *disk) repair() {
	d.mu.Lock()
	all := d.undo
	d.undo = nil
	d.mu.Unlock()
	// The rules of faultfs take d.mu while it holds its own lock.
	for _, undo := range all {
		undo()
	}
}
