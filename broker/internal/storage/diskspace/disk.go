package diskspace

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/dustin/go-humanize"

	"gregor/broker/config"
	"gregor/broker/internal/core/diskwatch"
	"gregor/broker/internal/core/setting"
	"gregor/broker/internal/replication/replica"
	"gregor/log/vfs"
)

const (
	// recheckAfter is how old a measurement may be to reject a write by it.
	recheckAfter = 100 * time.Millisecond
)

// disk is a file system with log directories.
type disk struct {
	guard *Guard
	dirs  []string // as in log.dirs

	budget  atomic.Int64         // the bytes that may be written before the next measurement
	stopped atomic.Pointer[Stop] // stop, for readers without the lock

	rejected, deletedSegments, deletedBytes atomic.Int64

	deletion  deletion  // belongs to the guard's goroutine
	reclaimed time.Time // likewise

	mu       sync.Mutex // guards what follows
	conf     config.Disk
	level    level
	measured time.Time
	ranked   time.Time
	stop     *Stop // nil while level is open
}

// admit returns nil if size bytes may be written by one who must stop at the given level.
func (d *disk) admit(size int, stopsAt level) *Stop {
	if d.stopped.Load() == nil && d.budget.Add(-int64(size)) >= 0 {
		return nil
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	stale := d.budget.Load() < 0
	if d.level >= stopsAt {
		stale = time.Since(d.measured) > recheckAfter || d.conf != d.guard.Settings().Disk
	} else if d.level != open {
		stale = d.budget.Add(-int64(size)) < 0
	}
	if stale {
		if usage, m := d.measureLocked(); usage.Free < max(m.delete, m.offload) {
			d.guard.Wake()
		}
		d.budget.Add(-int64(size))
	}
	if d.level < stopsAt {
		return nil
	}
	return d.stop
}

func (d *disk) measure() (vfs.Usage, marks) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.measureLocked()
}

// measureLocked reads the free space and sets the level. A file system that cannot be measured has no watermarks.
func (d *disk) measureLocked() (usage vfs.Usage, m marks) {
	conf, current := d.guard.Settings().Disk, d.level
	if conf.StopPercent != d.conf.StopPercent || conf.StopFreeBytes != d.conf.StopFreeBytes {
		current = open // raising the watermark takes effect at once, without the hysteresis
	}
	if !off(conf) {
		usage = d.usage()
	}
	m = marksOf(conf, usage.Total)
	if setting.Tiering.Of(d.guard.Settings()) {
		m.offload = max(2*m.resume, m.deleteUntil)
	}
	was := d.level
	d.conf, d.level, d.measured = conf, m.levelAt(usage.Free, current), time.Now()
	d.describeStop(usage, m)
	d.stopped.Store(d.stop)
	d.budget.Store(m.step)
	if d.level != was {
		d.reportLevel()
		d.logLevel(was, usage)
	}
	return usage, m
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
		d.guard.LevelChanged(dir, levels[d.level])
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
