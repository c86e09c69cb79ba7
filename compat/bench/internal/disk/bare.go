package disk

import (
	"crypto/rand"
	"errors"
	"io"
	"os"
	"time"

	"golang.org/x/sys/unix"

	"gregor/compat/bench/stats"
)

// withFile runs f on a new file in dir and deletes the file.
func withFile(dir string, f func(*os.File) error) error {
	file, err := os.CreateTemp(dir, "bare-")
	if err != nil {
		return err
	}
	return errors.Join(f(file), file.Close(), os.Remove(file.Name()))
}

func writeAndSync(f *os.File, p []byte) error {
	if _, err := f.Write(p); err != nil {
		return err
	}
	return os.NewSyscallError("fdatasync", unix.Fdatasync(int(f.Fd())))
}

// PacedAppends appends records that are due at fixed intervals. Each write and fdatasync takes all records that are
// due, as a group commit does. A record's latency counts from when it was due, so it compares with that of an open loop
// of requests. The second result has the time of each write with its fdatasync.
func PacedAppends(dir string, size, count int, interval time.Duration) (records, calls *stats.Samples, err error) {
	const maxGroup = 4096
	records, calls = stats.NewSamples(count), stats.NewSamples(count)
	data := make([]byte, maxGroup*size)
	_, _ = rand.Read(data) // never fails
	return records, calls, withFile(dir, func(f *os.File) error {
		start := time.Now()
		for done := 0; done < count; {
			began := time.Since(start)
			if wait := time.Duration(done)*interval - began; wait > 0 {
				ts := unix.NsecToTimespec(int64(wait)) // the runtime's timers are too coarse
				_ = unix.Nanosleep(&ts, nil)
				continue
			}
			due := min(int(began/interval)+1, count, done+maxGroup)
			if err := writeAndSync(f, data[:(due-done)*size]); err != nil {
				return err
			}
			ended := time.Since(start)
			calls.Add(ended - began)
			for ; done < due; done++ {
				records.Add(ended - time.Duration(done)*interval)
			}
		}
		return nil
	})
}

// BulkAppends returns the bytes per second of a loop that appends size bytes and syncs them. It stops early at 2 GiB.
func BulkAppends(dir string, size int, length time.Duration) (rate float64, err error) {
	data := make([]byte, size)
	_, _ = rand.Read(data) // never fails
	err = withFile(dir, func(f *os.File) error {
		start := time.Now()
		for written := int64(0); written < 2<<30 && time.Since(start) < length; {
			if err := writeAndSync(f, data); err != nil {
				return err
			}
			written += int64(size)
			rate = float64(written) / time.Since(start).Seconds()
		}
		return nil
	})
	return rate, err
}

// PreallocatedSync returns the median time of a write and its fdatasync inside space that fallocate has reserved.
func PreallocatedSync(dir string, size, count int) (time.Duration, error) {
	calls, data := stats.NewSamples(count), make([]byte, size)
	err := withFile(dir, func(f *os.File) error {
		if err := unix.Fallocate(int(f.Fd()), 0, 0, int64(size*count)); err != nil {
			return os.NewSyscallError("fallocate", err)
		}
		if err := f.Sync(); err != nil {
			return err
		}
		for range count {
			start := time.Now()
			if err := writeAndSync(f, data); err != nil {
				return err
			}
			calls.Add(time.Since(start))
		}
		return nil
	})
	return calls.Quantile(0.5), err
}

// Read reads the first size bytes of each file in turn, 1 MiB at a time.
func Read(files []string, size int64) error {
	buf := make([]byte, 1<<20)
	for _, name := range files {
		f, err := os.Open(name)
		if err != nil {
			return err
		}
		for left := size; left > 0 && err == nil; left -= int64(len(buf)) {
			_, err = io.ReadFull(f, buf[:min(left, int64(len(buf)))])
		}
		if err := errors.Join(err, f.Close()); err != nil {
			return err
		}
	}
	return nil
}
