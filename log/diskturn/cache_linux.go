package diskturn

import (
	"os"
	"runtime"
	"strconv"
	"unsafe"

	"golang.org/x/sys/unix"

	"gregor/log/vfs"
)

// Cached reports whether a range of file is in the page cache. It reports true if the system cannot tell.
func Cached(file vfs.File, pos, size int64) bool {
	cached := true
	if size > 0 {
		control(file, func(fd int) { cached = isCached(fd, pos, size) })
	}
	return cached
}

// isCached asks in the cheapest way that works. cachestat needs Linux 6.5, and a filter of system calls may deny it,
// and mincore too.
func isCached(fd int, pos, size int64) bool {
	if cached, known := countPages(fd, pos, size); known {
		return cached
	}
	if cached, known := mapPages(fd, pos, size); known {
		return cached
	}
	return probePages(fd, pos, size)
}

func countPages(fd int, pos, size int64) (cached, known bool) {
	var stat unix.Cachestat_t
	if unix.Cachestat(uint(fd), &unix.CachestatRange{Off: uint64(pos), Len: uint64(size)}, &stat, 0) != nil {
		return false, false
	}
	// The pages of a file on overlayfs belong to the file below it, where cachestat does not look.
	var fs unix.Statfs_t
	if stat.Cache == 0 && unix.Fstatfs(fd, &fs) == nil && fs.Type == unix.OVERLAYFS_SUPER_MAGIC {
		return false, false
	}
	page := int64(os.Getpagesize())
	return int64(stat.Cache) > (pos+size-1)/page-pos/page, true
}

// mapPages asks mincore about a mapping of the range. The mapping is never touched, so it reads nothing.
func mapPages(fd int, pos, size int64) (cached, known bool) {
	if _, _, errno := unix.RawSyscall(unix.SYS_MINCORE, 0, 0, 0); errno != 0 { // an empty range fails only if denied
		return false, false
	}
	start, page := pageStart(pos), uintptr(os.Getpagesize())
	length := uintptr(pos + size - start)
	mapping, err := unix.MmapPtr(fd, start, nil, length, unix.PROT_READ, unix.MAP_SHARED)
	if err != nil {
		return false, false
	}
	defer unix.MunmapPtr(mapping, length) //nolint:errcheck // fails only for an invalid address
	var pages [512]byte
	for at := uintptr(0); at < length; at += uintptr(len(pages)) * page {
		part := min(length-at, uintptr(len(pages))*page)
		_, _, errno := unix.Syscall(unix.SYS_MINCORE, uintptr(mapping)+at, part, uintptr(unsafe.Pointer(&pages)))
		if errno != 0 {
			return false, false
		}
		for _, state := range pages[:(part+page-1)/page] {
			if state&1 == 0 {
				return false, true
			}
		}
	}
	return true, true
}

// probePages reads a byte of some pages without waiting, up to the first that is missing.
//
// Even such a read makes the kernel fetch a missing page, and start its read-ahead from there. POSIX_FADV_RANDOM limits
// that to the one page. The advice applies to all readers of a descriptor, so the file is opened again.
func probePages(fd int, pos, size int64) (cached bool) {
	// Each probe of a cold range loads one sample, so there are more samples than a range gets probes before its turn.
	const samples = 8
	own, err := unix.Open("/proc/self/fd/"+strconv.Itoa(fd), unix.O_RDONLY|unix.O_CLOEXEC, 0)
	if err != nil {
		return true
	}
	defer unix.Close(own)
	if unix.Fadvise(own, 0, 0, unix.FADV_RANDOM) != nil {
		return true
	}
	stride := min(max(size/samples, int64(os.Getpagesize())), pieceBytes)
	one := [][]byte{make([]byte, 1)}
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	before := blocksRead()
	for last := pos + size - 1; ; pos = min(pos+stride, last) {
		_, err := unix.Preadv2(own, one, pos, unix.RWF_NOWAIT)
		// A fast disk can deliver a missing page before the read gives up.
		if err == unix.EAGAIN || blocksRead() != before {
			return false
		}
		if err != nil || pos == last {
			return true
		}
	}
}

// blocksRead returns how much this thread has asked disks for.
func blocksRead() int64 {
	var usage unix.Rusage
	_ = unix.Getrusage(unix.RUSAGE_THREAD, &usage) // a failure gives the same number each time
	return int64(usage.Inblock)
}

// load reads a range into the page cache without copying it, and without starting the kernel's read-ahead.
func load(file vfs.File, pos, size int64) {
	control(file, func(fd int) {
		// The kernel shortens the advice to the device's largest request, unless its read-ahead is larger. So
		// the second half of each piece is named again.
		for at := pos; at < pos+size; at += pieceBytes / 2 {
			_ = unix.Fadvise(fd, at, min(pieceBytes-(at-pos)%pieceBytes, pos+size-at), unix.FADV_WILLNEED) // only advice
		}
		var one [1]byte
		for at := pos; at < pos+size; at += pieceBytes {
			_, _ = unix.Pread(fd, one[:], min(at+pieceBytes, pos+size)-1) // waits for the piece
		}
	})
}

func control(file vfs.File, call func(fd int)) {
	descriptor, ok := file.(vfs.Descriptor)
	if !ok {
		return
	}
	if raw, err := descriptor.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) { call(int(fd)) }) // the caller's read finds a closed file too
	}
}
