package diskspace

import (
	"fmt"
	"iter"
	"path/filepath"
	"time"

	"gregor/broker/internal/replication/replica"
	"gregor/internal/config"
	"gregor/log"
)

// XFS sets space aside beyond the end of a growing file, up to twice its size, and reports that space as used. It takes
// it back when the file has been idle for five minutes, or when a write needs it. So this overhang neither stops a
// producer nor has a record deleted.

const (
	// overhangLifetime is how long after its last write a file may have an overhang.
	overhangLifetime = 10 * time.Minute
	// minOverhang ignores that files take whole blocks.
	minOverhang = 64 << 10
)

// overhang is the last count for a disk. disk.mu guards it.
type overhang struct {
	bytes   int64 // less what has been written since, which may have used it up
	counted time.Time
	shrunk  time.Time // see shrinkSegments
}

// overhanging returns the replicas that can have an overhang.
func (d *disk) overhanging() []*replica.Partition {
	if config.DiskCapacity.Of(d.guard.Settings()) > 0 || !isXFS(d.dirs[0]) { // a capacity goes by the sizes of files
		return nil
	}
	return d.partitions()
}

// overhangs yields the base offsets of the segments of l that have an overhang, and its size.
func overhangs(l *log.Log) iter.Seq2[int64, int64] {
	return func(yield func(base, bytes int64) bool) {
		for base := l.SegmentAt(l.EndOffset()).Base(); ; {
			bytes, written, err := fileOverhang(filepath.Join(l.Dir(), fmt.Sprintf("%020d.log", base)))
			if err != nil || time.Since(written) > overhangLifetime {
				return // retention and writes report a log that cannot be used
			}
			if bytes >= minOverhang && !yield(base, bytes) {
				return
			}
			older := l.SegmentAt(base - 1).Base()
			if older >= base {
				return
			}
			base = older
		}
	}
}

// countOverhang looks at every partition. disk.mu must be held.
func (d *disk) countOverhang() {
	d.overhang.bytes, d.overhang.counted = 0, time.Now()
	for _, p := range d.overhanging() {
		for _, bytes := range overhangs(p.Log) {
			d.overhang.bytes += bytes
		}
	}
}

// levelWithOverhang returns the level that follows the current one. It counts the overhang only if that can change the
// result, and always before producers are stopped. disk.mu must be held.
func (d *disk) levelWithOverhang(current level) level {
	a, o := &d.account, &d.overhang
	if a.marks.levelAt(a.freeForProducers(), current) == open {
		return open
	}
	next := func() level { return a.marks.levelAt(a.freeForProducers()+max(o.bytes, 0), current) }
	stale := o.bytes > 0 && time.Since(o.counted) > alertInterval
	if stale || next() > a.level {
		d.countOverhang()
	}
	return next()
}

// measureWithOverhang is measure for the decision to delete records. Unless fresh is set, the overhang may be as old as
// calmInterval.
func (d *disk) measureWithOverhang(fresh bool) (_ account, overhang int64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if fresh || time.Since(d.overhang.counted) > calmInterval {
		d.countOverhang()
	}
	d.measureLocked()
	overhang = max(d.overhang.bytes, 0)
	if fresh && overhang > 0 {
		d.countOverhang() // it may have grown before the measurement
	}
	return d.account, max(overhang, d.overhang.bytes)
}

// shrinkSegments takes the overhang back from closed segments, so that jobs can use it. It does so at most once in
// calmInterval. The caller holds no lock of a log.
func (d *disk) shrinkSegments() {
	d.mu.Lock()
	due := time.Since(d.overhang.shrunk) >= calmInterval
	if due {
		d.overhang.shrunk = time.Now()
	}
	d.mu.Unlock()
	if !due {
		return
	}
	for _, p := range d.overhanging() {
		for base := range overhangs(p.Log) {
			_ = p.Log.Shrink(base) // XFS takes the space back by itself, only later
		}
	}
}
