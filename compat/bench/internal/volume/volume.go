package volume

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"sync/atomic"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"gregor/compat/bench/internal/disk"
)

// Volume is a mounted file system on an emulated device.
type Volume struct {
	Dir string

	loop     *disk.Loop
	counters *counters
	ended    chan error // receives the result of the server
}

// counters are in memory that the server shares with the program that started it. The kernel's statistics of the loop
// device would count flushes as writes.
type counters struct{ operations, bytes atomic.Int64 }

const countersSize = unsafe.Sizeof(counters{})

func mapCounters(fd int) (*counters, error) {
	p, err := unix.MmapPtr(fd, 0, nil, countersSize, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED)
	return (*counters)(p), os.NewSyscallError("mmap", err)
}

// Mount makes a volume of 16 GiB in parent, where disk.RemoveAll also finds it. It takes memory for what is written to
// it, and for the first prepared bytes at once. The error says why this machine or user cannot have a volume.
func Mount(parent string, limits Limits, prepared int) (*Volume, error) {
	v := &Volume{}
	serve := func(file string) error { return v.serve(file, limits, prepared) }
	loop, err := disk.MountImage(parent, serve, "mkfs.xfs", "-q", "-K")
	if err != nil {
		return nil, errors.Join(fmt.Errorf("an emulated volume on FUSE %w", err), v.release())
	}
	v.loop, v.Dir = loop, loop.Dir
	if err := loop.UseDirectIO(); err != nil {
		return nil, errors.Join(err, v.Remove())
	}
	return v, nil
}

// serve mounts the image over a file and starts its server.
func (v *Volume) serve(file string, limits Limits, prepared int) error {
	program, err := os.Executable()
	if err != nil {
		return err
	}
	fd, err := unix.MemfdCreate("counters", unix.MFD_CLOEXEC)
	if err != nil {
		return os.NewSyscallError("memfd_create", err)
	}
	shared := os.NewFile(uintptr(fd), "counters")
	defer shared.Close()
	if err := shared.Truncate(int64(countersSize)); err != nil {
		return err
	}
	if v.counters, err = mapCounters(fd); err != nil {
		return err
	}
	if fd, err = unix.Open("/dev/fuse", unix.O_RDWR|unix.O_CLOEXEC, 0); err != nil {
		return &os.PathError{Op: "open", Path: "/dev/fuse", Err: err}
	}
	device := os.NewFile(uintptr(fd), "/dev/fuse")
	defer device.Close()
	options := fmt.Sprintf("fd=%d,rootmode=%o,user_id=0,group_id=0,allow_other", fd, unix.S_IFREG)
	if err := unix.Mount("volume", file, "fuse", unix.MS_NOSUID|unix.MS_NODEV|unix.MS_NOATIME, options); err != nil {
		return &os.PathError{Op: "mount", Path: file, Err: err}
	}
	// A real device does not wait for a processor, so the server goes before the brokers.
	cmd := exec.Command("nice", "-n", "-15", program, Command, limits.String(), strconv.Itoa(prepared))
	cmd.ExtraFiles, cmd.Stderr = []*os.File{device, shared}, os.Stderr
	// A terminal's SIGINT must not reach the server, because the unmount still writes to it.
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if err := cmd.Start(); err != nil {
		return err
	}
	v.ended = make(chan error, 1)
	go func() { v.ended <- cmd.Wait() }()
	return nil
}

// Written returns the operations and the bytes of all writes that have completed.
func (v *Volume) Written() (operations, bytes int64) {
	return v.counters.operations.Load(), v.counters.bytes.Load()
}

// Remove unmounts the volume and waits until its memory is free.
func (v *Volume) Remove() error {
	if err := v.loop.Remove(); err != nil {
		return err
	}
	return v.release()
}

func (v *Volume) release() error {
	if v.counters != nil {
		_ = unix.MunmapPtr(unsafe.Pointer(v.counters), countersSize) // fails only for an invalid address
		v.counters = nil
	}
	if v.ended == nil {
		return nil
	}
	select {
	case err := <-v.ended:
		if err != nil {
			return fmt.Errorf("the server of the emulated volume: %w", err)
		}
	case <-time.After(10 * time.Second): // a file is still open; the server ends when that is closed
	}
	return nil
}
