package spare

import (
	"errors"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

const (
	// maxSize is enough to roll about a hundred partitions, whose deleted segments then make room for the others.
	maxSize = 2 << 20
	// diskShare leaves most of the space above the stop watermark of a small disk to offsets and transactions.
	diskShare = 200
	// chunk is the step in which the last free space is taken.
	chunk = 64 << 10

	// The wait for the lock is bounded, because another program may hold one on the directory.
	lockTries = 500
	lockRetry = 10 * time.Millisecond
)

// lock locks the directory itself. Its users are in packages that share no state.
func lock(dir string) (unlock func(), ok bool) {
	d, err := os.Open(dir)
	if err != nil {
		return nil, false
	}
	for range lockTries {
		err = unix.Flock(int(d.Fd()), unix.LOCK_EX|unix.LOCK_NB)
		if !errors.Is(err, unix.EWOULDBLOCK) {
			break
		}
		time.Sleep(lockRetry)
	}
	// Without the lock, a step may at worst find the space taken again.
	return func() { _ = d.Close() }, true
}

func allocate(f *os.File) {
	var disk unix.Statfs_t
	if unix.Fstatfs(int(f.Fd()), &disk) != nil {
		return
	}
	size := min(maxSize, int64(disk.Blocks)*int64(disk.Bsize)/diskShare)
	size -= size % chunk
	from := held(f) / chunk * chunk
	if from >= size || unix.Fallocate(int(f.Fd()), unix.FALLOC_FL_KEEP_SIZE, from, size-from) == nil {
		return
	}
	for at := from; at < size; at += chunk {
		if unix.Fallocate(int(f.Fd()), unix.FALLOC_FL_KEEP_SIZE, at, chunk) != nil {
			return
		}
	}
}

// release frees the blocks beyond the end of f, and reports whether there were any.
func release(f *os.File) bool {
	info, err := f.Stat()
	return err == nil && held(f) >= chunk && f.Truncate(info.Size()) == nil
}

// held returns the bytes that are allocated to f.
func held(f *os.File) int64 {
	var file unix.Stat_t
	if unix.Fstat(int(f.Fd()), &file) != nil {
		return 0
	}
	return file.Blocks * 512
}
