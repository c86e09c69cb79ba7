package spill

import (
	"fmt"
	"slices"
	"time"

	"gregor/log/diskroom"
	"gregor/log/diskturn"
	"gregor/log/vfs"
)

// writeUnit keeps the page that is being filled out of a writeback, and the turns from being small.
const writeUnit = 256 << 10

// Buffer is a spilled buffer. It belongs to one goroutine.
type Buffer struct {
	area    *Area
	file    vfs.File
	room    diskroom.Entry
	disk    *diskturn.Disk // nil: the buffer takes no turns
	filled  int
	written int // bytes that have been sent to the disk
	users   int

	small []byte // reused by Load
	large []byte // outside the heap; Area.large is held while it is not nil
}

// Append adds p. While clients wait for the disk, it writes the bytes out in turns, because the kernel would do that
// all at once. After an error the bytes may be lost.
func (b *Buffer) Append(p []byte) error {
	_, err := b.file.WriteAt(p, int64(b.filled))
	b.filled += len(p)
	if from, to := b.written, b.filled/writeUnit*writeUnit; err == nil && to > from && b.disk.Contended() {
		b.written = to
		err = b.disk.Writeback(diskturn.Spill, b.file, int64(from), int64(to-from))
	}
	if err != nil {
		return fmt.Errorf("a request that is too large for the memory limit cannot be written to the disk: %w", err)
	}
	return nil
}

// Prefetch reads back in turns what the kernel has reclaimed. It stops at what fits into memory, because the rest would
// displace the start.
func (b *Buffer) Prefetch() {
	size := int64(min(b.filled, cachedFactor*b.area.HeapBytes))
	b.disk.Load(diskturn.Spill, b.file, 0, size, size, time.Time{})
}

// ReadAt implements io.ReaderAt.
func (b *Buffer) ReadAt(p []byte, offset int64) (int, error) { return b.file.ReadAt(p, offset) }

// Load returns a copy of a part, which must not be touched after Unload, Free or the next Load. Of the parts that are
// too large for the heap, only one in the Area is loaded at a time.
func (b *Buffer) Load(offset int64, size int) (part []byte, err error) {
	b.Unload()
	if b.area.Takes(size) {
		b.area.large.Lock()
		if b.large, err = allocateOffHeap(size); err != nil {
			b.area.large.Unlock()
			return nil, err
		}
		part = b.large
	} else {
		b.small = slices.Grow(b.small, size)
		part = b.small[:size:size]
	}
	_, err = b.file.ReadAt(part, offset)
	return part, err
}

// Unload ends the use of the part that was loaded last.
func (b *Buffer) Unload() {
	if b.large != nil {
		freeOffHeap(b.large)
		b.large = nil
		b.area.large.Unlock()
	}
}

// Retain makes the buffer outlive one more call of Free.
func (b *Buffer) Retain() { b.users++ }

// Free releases the buffer and its disk space.
func (b *Buffer) Free() {
	b.Unload()
	if b.users--; b.users > 0 {
		return
	}
	b.room.Keep() // see diskroom.Account.Hold
	if b.file != nil {
		_ = b.file.Close() // its contents are not needed
	}
}
