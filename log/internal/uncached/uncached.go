package uncached

import (
	"errors"
	"io"
	"syscall"
	"unsafe"

	"gregor/log/diskturn"
	"gregor/log/vfs"
)

// Block is the alignment that O_DIRECT needs on disks with sectors of up to 4 KiB, and the unit in which reads fail.
const Block = 4 << 10

// Reader is an io.ReaderAt for one goroutine that reads mostly forward.
type Reader struct {
	file   vfs.File
	pace   func(bytes int) error
	direct bool
	disk   *diskturn.Disk
	work   diskturn.Work

	buf      []byte // aligned
	from, to int64  // the part of the file that buf holds
	// carefulBelow is the end of a read that has failed. Single blocks are read up to there, to find the bad ones.
	carefulBelow int64
}

// NewReader reads file in pieces of about the given size. It changes the flags of the handle, which must not be shared.
// pace is called after each read with its size, and an error from it ends the reading.
func NewReader(file vfs.File, size int, pace func(bytes int) error) *Reader {
	size = max(size+Block-1, Block) &^ (Block - 1)
	buf := make([]byte, size+Block)
	skip := int(-uintptr(unsafe.Pointer(unsafe.SliceData(buf))) & (Block - 1))
	return &Reader{file: file, pace: pace, direct: setDirect(file, true), buf: buf[skip : skip+size]}
}

// InTurn makes the reads take turns on a disk, and returns r.
func (r *Reader) InTurn(disk *diskturn.Disk, work diskturn.Work) *Reader {
	r.disk, r.work = disk, work
	return r
}

// UseCache makes the reader return what other readers of the file get.
func (r *Reader) UseCache() { r.direct = setDirect(r.file, false) }

// ReadAt returns the bytes before the first block that cannot be read, and that block's error.
func (r *Reader) ReadAt(p []byte, off int64) (n int, err error) {
	for n < len(p) {
		at := off + int64(n)
		if at < r.from || at >= r.to {
			if err := r.fill(at); err != nil {
				return n, err
			}
		}
		n += copy(p[n:], r.buf[at-r.from:r.to-r.from])
	}
	return n, nil
}

// fill reads the piece that begins with the block of position at.
func (r *Reader) fill(at int64) error {
	for {
		b := r.buf
		if r.from = at &^ (Block - 1); r.from < r.carefulBelow {
			b = b[:Block]
		}
		n, err := r.disk.ReadDirect(r.work, r.file, b, r.from)
		r.to = r.from + int64(n)
		if stop := r.pace(max(n, Block)); stop != nil {
			r.to = r.from
			return stop
		}
		switch {
		case r.to > at:
			return nil
		case r.direct && errors.Is(err, syscall.EINVAL): // the disk needs another alignment
			r.UseCache()
		case err == io.EOF || r.from < r.carefulBelow:
			return err
		default:
			r.carefulBelow = r.from + int64(len(b))
		}
	}
}
