package disk

import (
	"crypto/rand"
	"errors"
	"io"
	"os"
	"runtime"
	"sync"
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

// BulkAppends returns the bytes per second of loops that append size bytes to a file each, and how many processors
// they use. They sync each append if syncs is set. There are several, so that the disk has work while one copies.
func BulkAppends(dir string, size int, length time.Duration, syncs bool) (rate, processors float64, err error) {
	const loops = 4
	data := make([]byte, size)
	_, _ = rand.Read(data) // never fails
	write := writeAndSync
	if !syncs {
		write = func(f *os.File, data []byte) error { _, err := f.Write(data); return err }
	}
	rates, shares, errs := make([]float64, loops), make([]float64, loops), make([]error, loops)
	var writing, running sync.WaitGroup
	writing.Add(loops)
	for i := range loops {
		running.Go(func() {
			done := sync.OnceFunc(writing.Done)
			defer done()
			errs[i] = withFile(dir, func(f *os.File) error {
				defer writing.Wait() // deleting a file would slow the others
				defer done()
				runtime.LockOSThread()
				defer runtime.UnlockOSThread()
				start, cpu := time.Now(), threadCPU()
				for written := size; time.Since(start) < length; written += size {
					if err := write(f, data); err != nil {
						return err
					}
					rates[i] = float64(written) / time.Since(start).Seconds()
					shares[i] = (threadCPU() - cpu).Seconds() / time.Since(start).Seconds()
				}
				return nil
			})
		})
	}
	running.Wait()
	for i := range loops {
		rate, processors = rate+rates[i], processors+shares[i]
	}
	return rate, processors, errors.Join(errs...)
}

func threadCPU() time.Duration {
	var ts unix.Timespec
	_ = unix.ClockGettime(unix.CLOCK_THREAD_CPUTIME_ID, &ts) // fails only for an unknown clock
	return time.Duration(ts.Nano())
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
