package simulation

import (
	"math/rand/v2"
	"path/filepath"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"gregor/log/vfs"
	"gregor/log/vfs/crashfs"
	"gregor/log/vfs/faultfs"
)

// maxSyncTime limits the random time that a sync of a healthy disk takes.
const maxSyncTime = 4 * time.Millisecond

// disk is the file system of one process. A crash leaves the process with this one, and gives the next a clone.
type disk struct {
	*faultfs.FS
	stored *crashfs.FS // the same files, without faults or delays
	full   atomic.Bool
	slow   atomic.Bool

	mu     sync.Mutex
	random *rand.Rand
	undo   []func()
}

func newDisk(stored *crashfs.FS, seed uint64, slowReads bool) *disk {
	reads := newLatency(seed, readTime)
	d := &disk{FS: faultfs.New(stored), stored: stored, random: rand.New(rand.NewPCG(seed, 0))}
	d.Observe(func(op faultfs.Op) {
		switch {
		case isSync(op):
			time.Sleep(d.syncTime())
		case isCommitLogWrite(op) && !d.slow.Load():
			time.Sleep(d.syncTime() / 2) // so that frames in flight reach the file in any order
		case slowReads && isRead(op):
			time.Sleep(reads.of(op.Name))
		}
	})
	return d
}

func (d *disk) syncTime() time.Duration {
	if d.slow.Load() {
		return slowSyncTime
	}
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
	return op.Kind == faultfs.Write && filepath.Base(op.Name) == "gregor-commitlog"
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
	d.onRepair(d.Add(faultfs.Rule{Match: needsSpace, Err: syscall.ENOSPC}), func() { d.full.Store(false) })
}

func (d *disk) onRepair(undo ...func()) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.undo = append(d.undo, undo...)
}

// repair ends all faults.
func (d *disk) repair() {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, undo := range d.undo {
		undo()
	}
	d.undo = nil
}

// Usage implements vfs.FS.
func (d *disk) Usage(dir string) (vfs.Usage, error) {
	usage, err := d.FS.Usage(dir)
	if d.full.Load() {
		usage.Free = 0
	}
	return usage, err
}
