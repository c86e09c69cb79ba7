package diskturn

import (
	"errors"
	"io"
	"os"
	"sync/atomic"
	"time"

	"gregor/log/vfs"
)

// readAhead is the unit in which a read loads. The kernel's own read-ahead takes no turns, so reads must not need it.
const readAhead = 128 << 10

// aheadFactor is how many times as much as a reader needs, or has read so far, one turn may load for it.
const aheadFactor = 8

// pageCache is the kernel's page cache, for which tests have a model.
type pageCache interface {
	cached(file vfs.File, pos, size int64) bool
	load(file vfs.File, pos, size int64)
}

type kernelCache struct{}

func (kernelCache) cached(file vfs.File, pos, size int64) bool { return Cached(file, pos, size) }
func (kernelCache) load(file vfs.File, pos, size int64)        { load(file, pos, size) }

func (d *Disk) pages() pageCache {
	if d.cache == nil {
		return kernelCache{}
	}
	return d.cache
}

// Load brings a range of file into the page cache. What is there already takes no turn. Once the deadline has passed,
// Load stops as soon as it has the least bytes. It returns how many it has. Errors are left to the caller's read.
func (d *Disk) Load(work Work, file vfs.File, pos, size, least int64, deadline time.Time) (loaded int64) {
	if !d.Contended() || seemsCached(d.pages(), file, pos, size) {
		return size
	}
	// Ending within a later range spares the search for its start a turn of its own.
	ahead := aheadFactor*size + size/2
	return d.load(work, file, span{pos: pos, size: size, least: least, ahead: ahead}, deadline)
}

// span is a range to load. Its sizes count from pos.
type span struct {
	pos, size int64
	least     int64 // is loaded even after the deadline
	// ahead is loaded if a turn has room for it. A reader that waits for each of its reads could otherwise not keep a
	// disk with a long latency busy.
	ahead int64
}

func (d *Disk) load(work Work, file vfs.File, s span, deadline time.Time) (loaded int64) {
	pages := d.pages()
	for at, end := pageStart(s.pos), s.pos+s.size; at < end && !pages.cached(file, at, end-at); {
		for next := nextUnit(at); next < end && pages.cached(file, at, next-at); next += readAhead {
			at = next
		}
		if at-s.pos >= s.least && !time.Now().Before(deadline) {
			return at - s.pos
		}
		fileEnd, _ := file.Size() // the read reports a failure
		// Ending at a multiple lets the next sequential read load whole pieces.
		wanted := max(min(nextUnit(s.pos+max(s.size, s.ahead)-1), fileEnd), end) - at
		at += d.Do(work, wanted, func(allowed int64) { pages.load(file, at, allowed) })
	}
	return s.size
}

// seemsCached samples a large range, because counting all its pages costs up to a tenth as much as sending them. A log
// enters and leaves the page cache in long runs. The first piece says nothing, since the search has just read there.
func seemsCached(pages pageCache, file vfs.File, pos, size int64) bool {
	const stride = 4 * pieceBytes
	if size < 2*pieceBytes {
		return false
	}
	for at := pos + pieceBytes; at < pos+size; at += stride {
		if !pages.cached(file, at, 1) {
			return false
		}
	}
	return pages.cached(file, pos+size-1, 1)
}

// nextUnit returns the first multiple of readAhead above pos.
func nextUnit(pos int64) int64 { return (pos/readAhead + 1) * readAhead }

// pageStart aligns the first piece of a range. Otherwise each piece would reach into one more page, which takes a
// second operation.
func pageStart(pos int64) int64 { return pos &^ int64(os.Getpagesize()-1) }

// ReadDirect is file.ReadAt for a file that bypasses the page cache.
func (d *Disk) ReadDirect(work Work, file io.ReaderAt, p []byte, pos int64) (n int, err error) {
	for n < len(p) && err == nil {
		d.Do(work, int64(len(p)-n), func(allowed int64) {
			var read int
			read, err = file.ReadAt(p[n:][:allowed], pos+int64(n))
			n += read
		})
	}
	return n, err
}

// File returns file with reads and writes that take turns. Only one goroutine may write. It must sync the returned
// file and not the original, and discard it after an error. Sendfile takes no turns, so it needs Load first.
func (d *Disk) File(work Work, file vfs.File) vfs.File {
	descriptor, ok := file.(vfs.Descriptor)
	if d == nil || !ok {
		return file
	}
	return &bulkFile{File: file, Descriptor: descriptor, disk: d, work: work}
}

type bulkFile struct {
	vfs.File
	vfs.Descriptor
	disk   *Disk
	work   Work
	read   atomic.Int64 // bytes so far
	writer Writer
	// The positions [dirtyFrom, dirtyTo) were written last, and have not been sent to the disk.
	dirtyFrom, dirtyTo int64
}

func (f *bulkFile) ReadAt(p []byte, pos int64) (int, error) {
	size := int64(len(p))
	read := f.read.Add(size)
	if f.disk.Contended() && !f.disk.pages().cached(f.File, pos, size) {
		end, _ := f.Size() // the read reports a failure
		size = min(size, end-pos)
		f.disk.load(f.work, f.File, span{pos: pos, size: size, least: size, ahead: aheadFactor * (read - size)}, time.Time{})
	}
	return f.File.ReadAt(p, pos)
}

func (f *bulkFile) WriteAt(p []byte, pos int64) (int, error) {
	n, err := f.File.WriteAt(p, pos)
	if err != nil || !f.disk.Contended() {
		return n, err
	}
	if pos != f.dirtyTo {
		f.dirtyFrom = pos
	}
	f.dirtyTo = pos + int64(n)
	from := f.dirtyFrom
	f.dirtyFrom += (f.dirtyTo - from) / pieceBytes * pieceBytes
	return n, f.writer.Start(f.disk, f.work, f.File, from, f.dirtyFrom-from)
}

func (f *bulkFile) Sync() error {
	if err := f.writer.Wait(); err != nil {
		return err
	}
	return f.File.Sync()
}

func (f *bulkFile) Close() error { return errors.Join(f.writer.Wait(), f.File.Close()) }

// FS returns fsys with files from Disk.File. diskOf returns the disk of a file, or nil if no log is on that disk.
func FS(fsys vfs.FS, work Work, diskOf func(name string) *Disk) vfs.FS {
	return &bulkFS{fsys, work, diskOf}
}

type bulkFS struct {
	vfs.FS
	work   Work
	diskOf func(name string) *Disk
}

func (b *bulkFS) open(call func(string) (vfs.File, error), name string) (vfs.File, error) {
	file, err := call(name)
	if err != nil {
		return nil, err
	}
	return b.diskOf(name).File(b.work, file), nil
}

func (b *bulkFS) Create(name string) (vfs.File, error)   { return b.open(b.FS.Create, name) }
func (b *bulkFS) OpenRead(name string) (vfs.File, error) { return b.open(b.FS.OpenRead, name) }
