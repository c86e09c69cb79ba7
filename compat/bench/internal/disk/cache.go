package disk

import (
	"errors"
	"fmt"
	"os"
	"unsafe"

	"golang.org/x/sys/unix"
)

// Evict drops the files from the page cache and leaves the rest of the cache alone. It fails if more than a tenth of a
// file stays, since reading that file would not measure the disk.
func Evict(files []string) error {
	for _, name := range files {
		if err := evict(name); err != nil {
			return fmt.Errorf("evict %s from the page cache: %w", name, err)
		}
	}
	return nil
}

func evict(name string) error {
	f, err := os.Open(name)
	if err != nil {
		return err
	}
	defer f.Close()
	// The kernel keeps dirty pages.
	if err := errors.Join(f.Sync(), unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED)); err != nil {
		return err
	}
	share, err := cached(f)
	if err == nil && share > 0.1 {
		err = fmt.Errorf("%.0f%% of it is still there", 100*share)
	}
	return err
}

// cached returns the share of a file that is in the page cache.
func cached(f *os.File) (float64, error) {
	info, err := f.Stat()
	if err != nil || info.Size() == 0 {
		return 0, err
	}
	mapped, err := unix.Mmap(int(f.Fd()), 0, int(info.Size()), unix.PROT_READ, unix.MAP_SHARED)
	if err != nil {
		return 0, os.NewSyscallError("mmap", err)
	}
	defer func() { _ = unix.Munmap(mapped) }()
	pages := make([]byte, (len(mapped)+os.Getpagesize()-1)/os.Getpagesize())
	_, _, errno := unix.Syscall(unix.SYS_MINCORE,
		uintptr(unsafe.Pointer(&mapped[0])), uintptr(len(mapped)), uintptr(unsafe.Pointer(&pages[0])))
	if errno != 0 {
		return 0, os.NewSyscallError("mincore", errno)
	}
	resident := 0
	for _, page := range pages {
		resident += int(page & 1)
	}
	return float64(resident) / float64(len(pages)), nil
}

// WriteUnsynced has another process replace the file with one of so many MB, which it does not sync.
func WriteUnsynced(name string, mb int) error {
	if err := os.Remove(name); err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	return run("dd", "if=/dev/zero", "of="+name, "bs=1000000", fmt.Sprint("count=", mb))
}
