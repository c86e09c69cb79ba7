package disk

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// limitFile holds a limit for each device. It is that of the root group, because cgroup v1 counts the kernel's
// writeback and journal threads there, and a limit on the broker's own group would not bind them.
const limitFile = "/sys/fs/cgroup/blkio/blkio.throttle.write_iops_device"

// device returns major:minor of the loop device, and fails unless the file system is mounted.
func (l *Loop) device() (string, error) {
	var own, parent unix.Stat_t
	if err := errors.Join(unix.Stat(l.Dir, &own), unix.Stat(filepath.Dir(l.Dir), &parent)); err != nil {
		return "", err
	}
	if own.Dev == parent.Dev {
		return "", fmt.Errorf("nothing is mounted on %s", l.Dir)
	}
	return fmt.Sprintf("%d:%d", unix.Major(own.Dev), unix.Minor(own.Dev)), nil
}

// WithLimit bounds the writes and flushes that the loop device takes in a second while f runs. The kernel grants them
// for 100 ms at a time.
func (l *Loop) WithLimit(operations int, f func() error) error {
	if err := l.limit(operations); err != nil {
		return err
	}
	return errors.Join(f(), l.limit(0))
}

func (l *Loop) limit(operations int) error {
	device, err := l.device()
	if err != nil {
		return err
	}
	f, err := os.OpenFile(limitFile, os.O_WRONLY, 0)
	if err != nil {
		return fmt.Errorf("needs root and the blkio controller of cgroup v1: %w", err)
	}
	_, err = fmt.Fprintln(f, device, operations)
	return errors.Join(err, f.Close())
}

// Count returns how many writes and flushes the loop device does while f runs, and how long that takes.
func (l *Loop) Count(f func() error) (int64, time.Duration, error) {
	before, errBefore := l.operations()
	start := time.Now()
	err := f()
	after, errAfter := l.operations()
	return after - before, time.Since(start), errors.Join(errBefore, err, errAfter)
}

func (l *Loop) operations() (int64, error) {
	device, err := l.device()
	if err != nil {
		return 0, err
	}
	text, err := os.ReadFile("/sys/dev/block/" + device + "/stat")
	if err != nil {
		return 0, err
	}
	const writes = 4 // the field; a flush counts as an empty write
	fields := strings.Fields(string(text))
	if len(fields) <= writes {
		return 0, fmt.Errorf("statistics of device %s: %q", device, text)
	}
	return strconv.ParseInt(fields[writes], 10, 64)
}

// CheckLimit fails unless a limit of so many operations binds both direct writes and the kernel's writeback.
func (l *Loop) CheckLimit(operations int) error {
	p, err := NewProbe(l.Dir)
	if err != nil {
		return err
	}
	defer p.Close()
	for name, load := range map[string]func() error{
		"direct writes": func() error {
			_, err := p.Writes(time.Second / 4)
			return err
		},
		"writeback": func() error { return withFile(l.Dir, func(f *os.File) error { return scatter(f, operations/2) }) },
	} {
		done, took, err := l.Count(load)
		if err != nil {
			return err
		}
		const granted = 0.2 // seconds: the slices at both ends
		if float64(done) > float64(operations)*(took.Seconds()+granted) {
			return fmt.Errorf("the limit does not bind %s: %d operations in %v; run in the root group of blkio", name, done, took)
		}
	}
	return nil
}

// scatter dirties blocks that are not adjacent, and has the kernel's own threads write them.
func scatter(f *os.File, blocks int) error {
	if err := unix.Fallocate(int(f.Fd()), 0, 0, int64(2*blocks*blockSize)); err != nil {
		return os.NewSyscallError("fallocate", err)
	}
	block := make([]byte, blockSize)
	for i := range int64(blocks) {
		if _, err := f.WriteAt(block, 2*i*blockSize); err != nil {
			return err
		}
	}
	return os.NewSyscallError("syncfs", unix.Syncfs(int(f.Fd())))
}
