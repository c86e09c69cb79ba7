package volume

import (
	"math"
	"os"

	"github.com/hanwen/go-fuse/v2/fuse"
	"golang.org/x/sys/unix"
)

const (
	imageSize = 16 << 30
	chunkSize = 1 << 20
)

// image is a FUSE file system whose root is one sparse file in memory. Chunks get their memory in the order of their
// first writes, so that the part that was prepared is used first, wherever the file system places its data.
type image struct {
	fuse.RawFileSystem
	chunks map[uint64][]byte // by position ÷ chunkSize
	unused []byte
}

// newImage touches the first prepared bytes of its memory. In a virtual machine, the first use of a page can take
// longer than the write that is emulated.
func newImage(prepared int) (*image, error) {
	const flags = unix.MAP_PRIVATE | unix.MAP_ANON | unix.MAP_NORESERVE
	memory, err := unix.Mmap(-1, 0, imageSize, unix.PROT_READ|unix.PROT_WRITE, flags)
	if err != nil {
		return nil, os.NewSyscallError("mmap", err)
	}
	_ = unix.Madvise(memory, unix.MADV_HUGEPAGE) // small pages only cost more CPU
	for at := 0; at < min(prepared, imageSize); at += os.Getpagesize() {
		memory[at] = 0
	}
	return &image{RawFileSystem: fuse.NewDefaultRawFileSystem(), chunks: map[uint64][]byte{}, unused: memory}, nil
}

func (*image) GetAttr(_ <-chan struct{}, _ *fuse.GetAttrIn, out *fuse.AttrOut) fuse.Status {
	out.Attr = fuse.Attr{Ino: fuse.FUSE_ROOT_ID, Size: imageSize, Mode: fuse.S_IFREG | 0o600, Nlink: 1}
	out.AttrValid = math.MaxInt32
	return fuse.OK
}

func (*image) StatFs(_ <-chan struct{}, _ *fuse.InHeader, out *fuse.StatfsOut) fuse.Status {
	out.Bsize = 4096
	return fuse.OK
}

// Open bypasses the page cache, so that each request of the loop device arrives here.
func (*image) Open(_ <-chan struct{}, _ *fuse.OpenIn, out *fuse.OpenOut) fuse.Status {
	out.OpenFlags = fuse.FOPEN_DIRECT_IO
	return fuse.OK
}

func (m *image) Read(_ <-chan struct{}, in *fuse.ReadIn, buf []byte) (fuse.ReadResult, fuse.Status) {
	buf = buf[:min(uint64(in.Size), imageSize-min(in.Offset, imageSize))]
	for at, rest := in.Offset, buf; len(rest) > 0; {
		n := min(uint64(len(rest)), chunkSize-at%chunkSize)
		if chunk := m.chunks[at/chunkSize]; chunk != nil {
			copy(rest, chunk[at%chunkSize:])
		} else {
			clear(rest[:n])
		}
		at, rest = at+n, rest[n:]
	}
	return fuse.ReadResultData(buf), fuse.OK
}

func (m *image) Write(_ <-chan struct{}, in *fuse.WriteIn, data []byte) (uint32, fuse.Status) {
	if in.Offset+uint64(len(data)) > imageSize {
		return 0, fuse.Status(unix.ENOSPC)
	}
	for at, rest := in.Offset, data; len(rest) > 0; {
		chunk := m.chunks[at/chunkSize]
		if chunk == nil {
			chunk, m.unused = m.unused[:chunkSize], m.unused[chunkSize:]
			m.chunks[at/chunkSize] = chunk
		}
		n := copy(chunk[at%chunkSize:], rest)
		at, rest = at+uint64(n), rest[n:]
	}
	return uint32(len(data)), fuse.OK
}
