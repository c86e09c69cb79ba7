package simulation

import (
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"gregor/log/vfs"
	"gregor/log/vfs/faultfs"
)

// space is the size of the log directories of a cluster, each of which is a file system of its own, and the memory of
// how full they have been.
type space struct {
	size atomic.Int64 // 0 if they have room for anything

	mu sync.Mutex
	// subjects has the memory of the disks of each node and partition by its name, and that of all together under "".
	subjects map[string]*fullness
}

// fullness is how full some disks have been.
type fullness struct {
	// reached has, for each percentage, the last time at which a disk was that full for a reason that its broker could
	// not help.
	reached [101]time.Time
	// overflowedAt is when a write last found no room or a broker saw almost none, for any reason.
	overflowedAt time.Time
}

func (s *space) change(subjects []string, apply func(*fullness)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, name := range append(subjects, "") {
		if s.subjects[name] == nil {
			s.subjects[name] = &fullness{}
		}
		apply(s.subjects[name])
	}
}

func (s *space) note(subjects []string, used, size int64) {
	now := time.Now()
	s.change(subjects, func(f *fullness) {
		for percent := range min(used*100/size, 100) + 1 {
			f.reached[percent] = now
		}
	})
}

func (s *space) noteOverflow(subjects []string) {
	s.change(subjects, func(f *fullness) { f.overflowedAt = time.Now() })
}

// reachedSince reports whether a disk of a subject has been that full since a time. Passing work of its broker does not
// count.
func (s *space) reachedSince(subject string, percent int64, since time.Time) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	f, level := s.subjects[subject], max(percent, 0)
	return f != nil && !f.reached[level].IsZero() && !f.reached[level].Before(since)
}

// hasOverflowed reports whether a disk of a subject has lately had no room.
func (s *space) hasOverflowed(subject string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	f := s.subjects[subject]
	return f != nil && time.Since(f.overflowedAt) < measureTime
}

// isPassing reports whether a file or a directory only waits to be removed, or is a copy that can be made again.
func isPassing(name string) bool {
	return slices.ContainsFunc([]string{".deleted", ".cleaned", ".swap", "-delete", "-future"}, func(suffix string) bool {
		return strings.HasSuffix(name, suffix)
	})
}

// logDirOf returns the index of the log directory that has a file, or 0.
func (d *disk) logDirOf(name string) int {
	return max(0, slices.IndexFunc(d.logDirs, func(dir string) bool {
		return strings.HasPrefix(name+string(filepath.Separator), dir+string(filepath.Separator))
	}))
}

// subjectsIn returns the names of the node and of the partitions that it has in some log directories.
func (d *disk) subjectsIn(logDirs ...string) []string {
	return append(listNames(d.stored, logDirs), d.node)
}

// Device implements vfs.DeviceTeller.
func (d *disk) Device(dir string) (uint64, error) { return uint64(d.logDirOf(dir)), nil }

// measure returns the bytes in a log directory.
func (d *disk) measure(logDir int) int64 { return d.measureWith(logDir, 0) }

// measureWith is measure for a disk that is asked to keep further bytes.
func (d *disk) measureWith(logDir int, wanted int64) int64 {
	used, passing := d.stored.Size(d.logDirs[logDir], isPassing)
	if d.isFaulty() {
		passing = 0 // the broker may be unable to remove them
	}
	d.space.note(d.subjectsIn(d.logDirs[logDir]), used-passing+wanted, d.space.size.Load())
	d.atMost[logDir].Store(used)
	return used
}

// Usage implements vfs.FS.
func (d *disk) Usage(dir string) (vfs.Usage, error) {
	usage, err := d.FS.Usage(dir)
	if err != nil {
		return usage, err
	}
	if size := d.space.size.Load(); size > 0 {
		usage = vfs.Usage{Total: size, Free: max(0, size-d.measure(d.logDirOf(dir)))}
		if usage.Free*100 < size*stopMargin {
			d.space.noteOverflow(d.subjectsIn(d.logDirs[d.logDirOf(dir)]))
		}
	}
	if d.full.Load() {
		usage.Free = 0
		d.noteFilled()
	}
	return usage, nil
}

// overflows reports whether a call is a write that does not fit.
func (d *disk) overflows(op faultfs.Op) bool {
	size := d.space.size.Load()
	if size == 0 || op.Kind != faultfs.Write {
		return false
	}
	logDir := d.logDirOf(op.Name)
	if d.atMost[logDir].Add(int64(op.Len)) <= size {
		return false
	}
	growth := int64(op.Len)
	if info, err := d.stored.Stat(op.Name); err == nil {
		growth = op.Off + int64(op.Len) - info.Size()
	}
	wanted := growth
	if isPassing(op.Name) || isPassing(filepath.Dir(op.Name)) {
		wanted = 0
	}
	if growth > 0 && d.measureWith(logDir, wanted)+growth > size {
		d.refused.Store(true)
		d.space.noteOverflow(d.subjectsIn(d.logDirs[logDir]))
		return true
	}
	d.atMost[logDir].Add(max(growth, 0))
	return false
}
