package uncached

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"testing"
	"unsafe"

	"golang.org/x/sys/unix"

	"gregor/internal/testkit/seedtest"
	"gregor/log/vfs"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// cachedPages returns, for each page of f, whether it is in the page cache.
func cachedPages(t *testing.T, f *os.File, size int) []byte {
	mapped, err := unix.Mmap(int(f.Fd()), 0, size, unix.PROT_READ, unix.MAP_SHARED)
	must(t, err)
	defer unix.Munmap(mapped)
	pages := make([]byte, (size+os.Getpagesize()-1)/os.Getpagesize())
	_, _, errno := unix.Syscall(unix.SYS_MINCORE, uintptr(unsafe.Pointer(&mapped[0])), uintptr(size),
		uintptr(unsafe.Pointer(&pages[0])))
	if errno != 0 {
		t.Fatal(errno)
	}
	return pages
}

func TestReadingLeavesThePageCacheAlone(t *testing.T) {
	const half = 4 << 20
	want := make([]byte, 2*half+123)
	seedtest.Noise(t).Read(want)
	path := filepath.Join(t.TempDir(), "segment")
	must(t, os.WriteFile(path, want, 0o600))
	f, err := os.Open(path)
	must(t, err)
	defer f.Close()
	must(t, f.Sync())
	must(t, unix.Fadvise(int(f.Fd()), 0, half, unix.FADV_DONTNEED))
	before := cachedPages(t, f, len(want))

	file, err := vfs.OS().OpenRead(path)
	must(t, err)
	defer file.Close()
	r := NewReader(file, 1<<20, func(int) error { return nil })
	got, err := io.ReadAll(io.NewSectionReader(r, 0, 3*half))
	if err != nil || !bytes.Equal(got, want) {
		t.Fatalf("read %d of %d bytes: %v", len(got), len(want), err)
	}
	if !r.direct {
		t.Skip("the file system has no O_DIRECT")
	}
	// The kernel may evict pages at any time, so only those that have come in can be blamed on the reader.
	for page, cached := range cachedPages(t, f, len(want)) {
		if cached&1 > before[page]&1 {
			t.Fatalf("page %d was brought into the cache", page)
		}
	}
}
