package diskwatch

import (
	"path/filepath"
	"sync/atomic"
	"time"

	"gregor/log/vfs"
)

const (
	// blockBytes is the unit in which common file systems give space to a file or a directory.
	blockBytes = 4096
	// A count of the files is used for this many times its duration, which bounds the cost of a large directory.
	countLifetimeFactor = 20
)

// capacity is a limit on a log directory that its file system does not report.
type capacity struct {
	bytes int64 // 0 if there is none
	last  atomic.Pointer[count]
}

// count is the size of a directory's files, and the free space of its file system at that time.
type count struct {
	used, free int64
	expires    time.Time
}

// inDoubt reports whether the file system has lost a good part of what the directory had left. Others may have written
// that, and must not make the directory look full.
func (c *count) inDoubt(now vfs.Usage, capacity int64) bool {
	return c.free-now.Free > max(capacity-c.used, 0)/8
}

// SetCapacity makes Usage report each log directory as a file system of at most that many bytes. With 0 it does not.
// It must be called before the first use of f.
func (f *FS) SetCapacity(bytes int64) {
	for _, d := range f.disks {
		d.capacity.bytes = bytes
	}
}

// limit applies the capacity to what the file system reports. d may be nil.
func (d *disk) limit(reported vfs.Usage) vfs.Usage {
	if d == nil || d.capacity.bytes == 0 {
		return reported
	}
	last := d.capacity.last.Load()
	if began := time.Now(); last == nil || !began.Before(last.expires) || last.inDoubt(reported, d.capacity.bytes) {
		last = &count{used: bytesBelow(d.fs.inner, d.path), free: reported.Free}
		last.expires = began.Add(countLifetimeFactor * time.Since(began))
		d.capacity.last.Store(last)
	}
	// Until the next count, whatever the file system has lost may have been written here.
	used := last.used + max(last.free-reported.Free, 0)
	limited := vfs.Usage{Total: d.capacity.bytes, Free: max(d.capacity.bytes-used, 0)}
	if reported.Total > 0 { // some file systems do not tell their size
		limited.Total = min(limited.Total, reported.Total)
		limited.Free = min(limited.Free, reported.Free)
	}
	return limited
}

// bytesBelow ignores errors, because segments and partitions are deleted while it counts.
func bytesBelow(fsys vfs.FS, dir string) int64 {
	sum := int64(blockBytes)
	entries, _ := fsys.List(dir)
	for _, entry := range entries {
		if entry.IsDir() {
			sum += bytesBelow(fsys, filepath.Join(dir, entry.Name()))
		} else if info, err := entry.Info(); err == nil {
			sum += (info.Size() + blockBytes - 1) / blockBytes * blockBytes
		}
	}
	return sum
}
