package spill

import (
	"fmt"
	"time"

	"gregor/log/diskroom"
	"gregor/log/diskturn"
	"gregor/log/vfs"
)

// writeUnit keeps the page that is being filled out of a writeback, and the turns from being small.
const writeUnit = 256 << 10

// Buffer is a spilled buffer. It belongs to one goroutine.
type Buffer struct {
	// Bytes must not be touched after Free.
	Bytes []byte

	file    vfs.File
	room    diskroom.Entry
	disk    *diskturn.Disk // nil: the buffer takes no turns
	written int            // bytes that have been sent to the disk
	cached  int            // bytes that the page cache is expected to have room for
}

// Filled says that the first n bytes are final. While clients wait for the disk, it writes them out in turns, because
// the kernel would do that all at once. After an error the bytes may be lost.
func (b *Buffer) Filled(n int) error {
	from, to := b.written, n/writeUnit*writeUnit
	if to <= from || !b.disk.Contended() {
		return nil
	}
	b.written = to
	if err := b.disk.Writeback(diskturn.Spill, b.file, int64(from), int64(to-from)); err != nil {
		return fmt.Errorf("a request that is too large for the memory limit cannot be written to the disk: %w", err)
	}
	return nil
}

// Load reads back in turns what the kernel has reclaimed of the first n bytes. It stops at what fits into memory,
// because the rest would displace the start.
func (b *Buffer) Load(n int) {
	size := int64(min(n, b.cached))
	b.disk.Load(diskturn.Spill, b.file, 0, size, size, time.Time{})
}
