package diskspace

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/dustin/go-humanize"

	"gregor/broker/internal/core/diskwatch"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/config"
	"gregor/internal/invariants"
	"gregor/log/vfs"
)

// recheckAfter is how old a measurement may be to reject a write, or to give room to a job.
const recheckAfter = 100 * time.Millisecond

// disk is a file system with log directories.
type disk struct {
	guard *Guard
	dirs  []string // as in log.dirs

	budget  atomic.Int64         // the bytes that may be written before the next measurement
	stopped atomic.Pointer[Stop] // stop, for readers without the lock

	rejected, deletedSegments, deletedBytes atomic.Int64

	deletion  deletion  // belongs to the guard's goroutine
	reclaimed time.Time // likewise

	mu        sync.Mutex // guards what follows
	conf      config.Disk
	account   account
	counted   int64 // the budget when the account was last told of writes
	removable map[*hold]struct{}
	overhang  overhang
	measured  time.Time
	ranked    time.Time
	stop      *Stop // nil while level is open
}

// admit returns nil if size bytes may be written by one who must stop at the given level.
func (d *disk) admit(size int, stopsAt level) *Stop {
	bytes := int64(size)
	if d.stopped.Load() == nil {
		if d.budget.Add(-bytes) >= 0 {
			return nil
		}
		d.budget.Add(bytes) // they are not written before the measurement
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.account.level >= stopsAt {
		d.refreshLocked()
	} else if d.budget.Load() < bytes {
		d.measureAndWake()
	}
	if d.account.level >= stopsAt {
		return d.stop
	}
	d.budget.Add(-bytes)
	return nil
}

// refreshLocked brings the account up to date, with a new measurement if the last one is stale.
func (d *disk) refreshLocked() {
	if d.budget.Load() < 0 || time.Since(d.measured) > recheckAfter || d.conf != d.guard.Settings().Disk {
		d.measureAndWake()
	}
	d.countWrites()
}

// countWrites tells the account what has been admitted since the last call. disk.mu must be held.
func (d *disk) countWrites() {
	left := d.budget.Load()
	d.account.usage.Free -= d.counted - left
	d.overhang.bytes -= d.counted - left
	d.counted = left
}

// measureAndWake also calls the guard's goroutine if that may have to free space. disk.mu must be held.
func (d *disk) measureAndWake() {
	d.measureLocked()
	mayFree := len(d.removable) > 0 || d.guard.offloads() || d.account.usage.Free < d.account.marks.delete
	if mayFree && d.account.tight() {
		d.guard.Wake()
	}
}

// measure returns a copy of the account as of a new measurement.
func (d *disk) measure() account {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.measureLocked()
	return d.account
}

// measureLocked reads the free space and sets the level. A file system that cannot be measured has no watermarks.
func (d *disk) measureLocked() {
	a := &d.account
	conf, current := d.guard.Settings().Disk, a.level
	if conf.StopPercent != d.conf.StopPercent || conf.StopFreeBytes != d.conf.StopFreeBytes {
		current = open // raising the watermark takes effect at once, without the hysteresis
	}
	d.countWrites()
	usage := d.usage()
	d.conf, d.measured = conf, time.Now()
	a.observe(usage, d.measured)
	a.marks = marksOf(conf, usage.Total)
	if invariants.Enabled {
		a.assertBalanced()
	}
	if !d.guard.started.Load() {
		return // the topics are not known yet, and without a budget the first producer measures again
	}
	d.budget.Add(a.marks.step - d.counted)
	d.counted = a.marks.step
	was := a.level
	a.level = d.levelWithOverhang(current)
	d.describeStop(usage, a.marks)
	d.stopped.Store(d.stop)
	if a.level != was {
		d.reportLevel()
		d.logLevel(was, usage)
	}
}

func off(c config.Disk) bool { return c.StopPercent == 0 && c.DeletePercent == 0 }

// usage asks through each directory in turn, since one of them may have been removed. It is zero if all fail.
func (d *disk) usage() vfs.Usage {
	for _, dir := range d.dirs {
		if usage, err := d.guard.FS.Usage(dir); err == nil {
			return usage
		}
	}
	return vfs.Usage{}
}

func (d *disk) reportLevel() {
	if d.guard.LevelChanged == nil {
		return
	}
	levels := [...]diskwatch.Level{open: diskwatch.Working, produceStopped: diskwatch.Full, copyingStopped: diskwatch.Stalled}
	for _, dir := range d.dirs {
		d.guard.LevelChanged(dir, levels[d.account.level])
	}
}

// partitions returns the replicas on this file system.
func (d *disk) partitions() (found []*replica.Partition) {
	for _, t := range d.guard.Catalog.All() {
		for _, p := range t.Partitions() {
			if p.Log != nil && d.guard.diskOf(p) == d {
				found = append(found, p)
			}
		}
	}
	return found
}

func bytesText(n int64) string { return humanize.IBytes(uint64(max(n, 0))) }
