package spill

import (
	"bytes"
	"errors"
	"math"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"gregor/internal/testkit/seedtest"
	"gregor/log/diskturn"
	"gregor/log/vfs"
)

func TestBufferTakesTurnsOnlyBesideProducers(t *testing.T) {
	const size = 4 << 20
	if unix.Access("/var/tmp", unix.W_OK) == nil {
		t.Setenv("TMPDIR", "/var/tmp") // the usual one may be in memory
	}
	area, disks := &Area{HeapBytes: size / 4}, &oneDisk{online: []string{t.TempDir()}}
	area.Follow(disks, nil)
	inTurns := func() int64 { return disks.disk.Stats().Bytes[diskturn.Spill] }
	b, err := area.Allocate(size)
	if err != nil {
		t.Fatal(err)
	}
	defer b.Free()
	want := make([]byte, size)
	seedtest.Noise(t).Read(want)
	if err := b.Append(want[:size/2]); err != nil || inTurns() != 0 {
		t.Errorf("on an idle disk, %d bytes took turns: %v", inTurns(), err)
	}
	disks.disk.Awaited(0, 4096, time.Millisecond)
	if err := errors.Join(b.Append(want[size/2:size-1]), b.Append(want[size-1:])); err != nil || inTurns() != size {
		t.Errorf("%d of %d bytes were written in turns: %v", inTurns(), size, err)
	}

	if raw, err := b.file.(vfs.Descriptor).SyscallConn(); err == nil { // the effect is checked next
		_ = raw.Control(func(fd uintptr) { _ = unix.Fadvise(int(fd), 0, 0, unix.FADV_DONTNEED) })
	}
	if diskturn.Cached(b.file, 0, size/2) || diskturn.Cached(b.file, size-1, 1) {
		t.Skip("this system does not reclaim the buffer")
	}
	disks.disk.Awaited(0, 4096, time.Millisecond)
	b.Prefetch()
	got, err := b.Load(0, size)
	if loaded := inTurns() - size; loaded < size/2 || !bytes.Equal(got, want) {
		t.Errorf("%d of %d bytes were read in turns, or they have changed: %v", loaded, size, err)
	}
}

func TestBufferNeedsTheFreeSpaceThatWasAskedFor(t *testing.T) {
	area := &Area{Dirs: []string{t.TempDir()}}
	if _, err := area.AllocateIfFree(1<<20, math.MaxInt64); !errors.Is(err, syscall.ENOSPC) {
		t.Errorf("got %v", err)
	}
}
