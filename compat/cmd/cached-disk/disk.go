package main

import (
	"context"
	"math/rand/v2"
	"os"
	"sync"
	"syscall"
	"time"

	"github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"
)

const (
	pageSize  = 4096
	slowFlush = 2 * time.Millisecond
)

type page [pageSize]byte

// root is the directory that holds the disk.
type root struct {
	fs.Inode
	disk *disk
}

// disk is the image with its write cache. The image's size is a multiple of pageSize.
type disk struct {
	fs.Inode
	image *os.File
	size  int64
	slow  bool

	mu    sync.Mutex
	cache map[int64]*page // by position: written since the last flush
}

var (
	_ fs.NodeOnAdder   = (*root)(nil)
	_ fs.NodeGetattrer = (*disk)(nil)
	_ fs.NodeOpener    = (*disk)(nil)
	_ fs.NodeReader    = (*disk)(nil)
	_ fs.NodeWriter    = (*disk)(nil)
	_ fs.NodeFsyncer   = (*disk)(nil)
)

func (r *root) OnAdd(ctx context.Context) {
	r.AddChild("disk", r.NewPersistentInode(ctx, r.disk, fs.StableAttr{Mode: fuse.S_IFREG}), false)
}

func (d *disk) Getattr(_ context.Context, _ fs.FileHandle, out *fuse.AttrOut) syscall.Errno {
	out.Mode, out.Size = 0o600, uint64(d.size)
	return 0
}

// Open bypasses the page cache, so that each request of the loop device arrives here.
func (*disk) Open(context.Context, uint32) (fs.FileHandle, uint32, syscall.Errno) {
	return nil, fuse.FOPEN_DIRECT_IO, 0
}

func (d *disk) Read(_ context.Context, _ fs.FileHandle, b []byte, off int64) (fuse.ReadResult, syscall.Errno) {
	d.mu.Lock()
	defer d.mu.Unlock()
	b = b[:max(min(int64(len(b)), d.size-off), 0)]
	if _, err := d.image.ReadAt(b, off); err != nil {
		return nil, syscall.EIO
	}
	for at := off - off%pageSize; at < off+int64(len(b)); at += pageSize {
		if p := d.cache[at]; p != nil {
			copy(b[max(at-off, 0):], p[max(off-at, 0):])
		}
	}
	return fuse.ReadResultData(b), 0
}

func (d *disk) Write(_ context.Context, _ fs.FileHandle, b []byte, off int64) (uint32, syscall.Errno) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for at := off - off%pageSize; at < off+int64(len(b)); at += pageSize {
		p := d.cache[at]
		if p == nil {
			p = new(page)
			if _, err := d.image.ReadAt(p[:], at); err != nil {
				return 0, syscall.EIO
			}
			d.cache[at] = p
		}
		copy(p[max(off-at, 0):], b[max(at-off, 0):])
	}
	if d.slow && rand.IntN(2) == 0 {
		if _, err := d.image.WriteAt(b, off); err != nil {
			return 0, syscall.EIO
		}
	}
	return uint32(len(b)), 0
}

// Fsync writes the cache to the image in no particular order, so a power cut during a flush leaves any part of it.
func (d *disk) Fsync(context.Context, fs.FileHandle, uint32) syscall.Errno {
	if d.slow {
		time.Sleep(slowFlush)
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	for at, p := range d.cache {
		if _, err := d.image.WriteAt(p[:], at); err != nil {
			return syscall.EIO
		}
	}
	d.cache = make(map[int64]*page)
	return 0
}
