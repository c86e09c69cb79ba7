package diskspace

import (
	"gregor/internal/config"
)

const (
	resumePoints = 2 // writes resume this many percentage points below the stop
	deletePoints = 3 // deletion ends this many points below its watermark

	// The bounds of the bytes that are admitted between two measurements.
	minStep = 4 << 10
	maxStep = 16 << 20
)

// marks are the watermarks of one file system, in bytes of free space. Those that are off are 0.
type marks struct {
	stop, resume        int64
	delete, deleteUntil int64
	step                int64 // the bytes that may be written without another measurement
}

func marksOf(c config.Disk, total int64) (m marks) {
	freeAt := func(percent int64) int64 { return total / 100 * (100 - percent) }
	m.step = total / 400
	if c.StopPercent > 0 {
		m.stop, m.resume = freeAt(c.StopPercent), freeAt(c.StopPercent-resumePoints)
		if limit := c.StopFreeBytes; limit >= 0 && limit < m.stop {
			m.stop, m.resume = limit, min(m.resume, limit+limit/2)
		}
	}
	if m.stop > 0 {
		m.step = min(m.step, m.stop/8)
	}
	if c.DeletePercent > 0 {
		m.delete, m.deleteUntil = freeAt(c.DeletePercent), freeAt(c.DeletePercent-deletePoints)
	}
	if m.step = min(max(m.step, minStep), maxStep); total <= 0 {
		m.step = maxStep // the file system does not tell its size
	}
	return m
}

// margin is how far the broker's own work stays from a watermark, which covers what is written between measurements.
func (m marks) margin() int64 { return 2 * m.step }

// tight is the free space below which the broker frees what costs nothing: the files that are deleted already, and the
// local segments that the remote store has.
func (m marks) tight() int64 { return max(2*m.resume, m.deleteUntil, 2*m.margin()) }

// level is what a file system no longer takes.
type level int32

const (
	open           level = iota
	produceStopped       // records from producers
	copyingStopped       // also records from leaders
)

// levelAt returns the level that follows the current one. Followers go on into the first half of the reserve: brokers
// with equal disks fill together, and a follower that stopped with its leader would leave the ISR for the last batches.
func (m marks) levelAt(free int64, current level) level {
	switch {
	case m.stop == 0:
		return open
	case free < m.stop/2, current == copyingStopped && free < m.stop:
		return copyingStopped
	case free < m.stop, current != open && free < m.resume:
		return produceStopped
	}
	return open
}
