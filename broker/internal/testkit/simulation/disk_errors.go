package simulation

import (
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"

	"gregor/log/vfs/crashfs"
	"gregor/log/vfs/faultfs"
)

// failCalls lets skip calls of a kind pass, and fails the next count of them with EIO. A write that fails has stored
// its first short bytes. A sync that fails loses its pages, and with evict they also leave the cache.
func (d *disk) failCalls(kind faultfs.Kind, skip, count int64, short int, evict bool) {
	var seen atomic.Int64
	match := func(op faultfs.Op) bool {
		if op.Kind != kind || (short > 0 && op.Len <= short) {
			return false
		}
		if n := seen.Add(1); n <= skip || n > skip+count {
			return false
		}
		// The commit log syncs through several handles, and Linux would report lost pages to each. Here only this call
		// can fail, so that file keeps its pages.
		if kind == faultfs.Sync && !strings.HasSuffix(op.Name, commitLogName) {
			_ = d.stored.LoseWrites(op.Name, evict) // the file may have another name by now
		}
		d.refused.Store(true)
		d.broken.Store(true)
		return true
	}
	d.onRepair(d.Add(faultfs.Rule{Match: match, Err: syscall.EIO, Short: short}))
}

// fuse cuts the power of a machine at a chosen file operation.
type fuse struct {
	mu sync.Mutex
	// remaining counts the operations up to the cut. It is 0 unless the fuse is armed.
	remaining int
	random    *rand.Rand
	powerOff  func(faultfs.Op)
	left      *crashfs.FS   // what the cut has left on the disk, or nil
	released  chan struct{} // closed when the process is ended
}

// isOfAJob tells the operations of a roll, a truncation, a checkpoint, a compaction or a move from those of appends,
// which would get nearly all cuts otherwise.
func isOfAJob(op faultfs.Op) bool {
	ofAppend := op.Kind == faultfs.Write || op.Kind == faultfs.Sync
	toLog := strings.HasSuffix(op.Name, ".log") || strings.HasSuffix(op.Name, commitLogName)
	return op.Kind.Changes() && !(ofAppend && toLog)
}

// arm has the power cut before the nth operation of a job from now on. With 0 it is not cut.
func (f *fuse) arm(n int, random *rand.Rand, powerOff func(faultfs.Op)) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.remaining, f.random, f.powerOff = n, random, powerOff
}

// pass is called before each operation. After the cut it blocks, or the broker would go on to change its metadata,
// which is on the real disk.
func (f *fuse) pass(op faultfs.Op, files *crashfs.FS) {
	f.mu.Lock()
	if f.left == nil && f.remaining > 0 && isOfAJob(op) {
		f.remaining--
		if f.remaining == 0 {
			f.powerOff(op)
			f.left = files.CrashClone(f.random, crashfs.Random())
		}
	}
	blown := f.left != nil
	f.mu.Unlock()
	if blown {
		<-f.released
	}
}

// disarm returns what the cut has left on the disk, or nil if the power has not been cut.
func (f *fuse) disarm() *crashfs.FS {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.remaining = 0
	return f.left
}
