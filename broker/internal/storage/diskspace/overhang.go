package diskspace

import (
	"fmt"
	"path/filepath"
	"time"

	"gregor/broker/internal/core/setting"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/files/osfile"
)

// XFS sets space aside beyond the end of a growing file, up to twice its size, and reports that space as used. It takes
// it back when the file has been idle for five minutes, or when the disk is full. No record is deleted for it.

const (
	// overhangLifetime is how long after its last write a file may have such space.
	overhangLifetime = 10 * time.Minute
	// minOverhang ignores that files take whole blocks.
	minOverhang = 64 << 10
)

// shrinkSegments takes that space back from closed segments, and returns what the active ones still have. It looks at
// every partition, so it repeats a result for calmInterval unless fresh is set. The caller holds no lock of a log.
func (d *disk) shrinkSegments(fresh bool) int64 {
	last := d.overhang.Load()
	if !fresh && last != nil && time.Since(last.at) < calmInterval {
		return last.bytes
	}
	sum := int64(0)
	if setting.DiskCapacity.Of(d.guard.Settings()) == 0 { // that limit goes by the sizes of files
		for _, p := range d.partitions() {
			sum += d.shrink(p)
		}
	}
	d.overhang.Store(&overhang{sum, time.Now()})
	return sum
}

// overhang is the result of shrinkSegments.
type overhang struct {
	bytes int64
	at    time.Time
}

// shrink goes through the recent segments of p. It ignores errors, because retention and writes report a log that
// cannot be used.
func (d *disk) shrink(p *replica.Partition) (left int64) {
	if p.Topic.Config().Preallocate {
		return 0 // the user has asked for that space, and a roll releases it
	}
	active := p.Log.SegmentAt(p.Log.EndOffset()).Base()
	for base := active; ; {
		info, err := d.guard.FS.Stat(filepath.Join(p.Log.Dir(), fmt.Sprintf("%020d.log", base)))
		if err != nil || time.Since(info.ModTime()) > overhangLifetime {
			return left
		}
		beyond := osfile.Allocated(info) - info.Size()
		if beyond >= minOverhang && (base == active || p.Log.Eraser().Shrink(base) != nil) {
			left += beyond
		}
		older := p.Log.SegmentAt(base - 1).Base()
		if older >= base {
			return left
		}
		base = older
	}
}
