package spill

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"gregor/log/diskroom"
	"gregor/log/diskturn"
)

// cachedFactor is how many times HeapBytes the page cache is expected to hold. That is half of the memory limit.
const cachedFactor = 4

// Area says which buffers are spilled, and where. A nil Area spills none.
type Area struct {
	// HeapBytes is the size of the largest buffer that belongs on the heap.
	HeapBytes int
	// Dirs are the directories to try. They should be on disks.
	Dirs []string

	disks atomic.Pointer[followed]
	large sync.Mutex // see Buffer.Load
}

type followed struct {
	Disks
	accounts diskroom.Keeper
}

// Disks are the log directories of a broker.
type Disks interface {
	// Usable returns the directories that are online.
	Usable() []string
	// DiskOf returns what shares the disk of a directory, or nil.
	DiskOf(dir string) *diskturn.Disk
}

// Follow replaces Dirs with the directories that are usable at each allocation, and makes buffers take turns on their
// disks. They count as passing use in accounts, which may be nil. The Area may already be in use.
func (a *Area) Follow(disks Disks, accounts diskroom.Keeper) {
	if a != nil {
		a.disks.Store(&followed{disks, accounts})
	}
}

// Takes reports whether a buffer of size bytes is too large for the heap.
func (a *Area) Takes(size int) bool { return supported && a != nil && size > a.HeapBytes }

// Allocate returns an empty buffer with room for size bytes. The caller must free it.
// It leaves as much disk space again, for the records to be appended.
func (a *Area) Allocate(size int) (*Buffer, error) { return a.AllocateIfFree(size, 2*int64(size)) }

// AllocateIfFree is Allocate on a disk that has at least free bytes left.
func (a *Area) AllocateIfFree(size int, free int64) (buffer *Buffer, err error) {
	dirs := a.Dirs
	disks := a.disks.Load()
	if disks != nil {
		dirs = disks.Usable()
	}
	err = errors.New("no log directory is online")
	for _, dir := range dirs {
		var room diskroom.Entry = diskroom.Unlimited{}
		if disks != nil {
			room = diskroom.Of(disks.accounts, dir).Hold(int64(size), nil)
		}
		buffer = &Buffer{area: a, room: room, users: 1}
		if buffer.file, err = createFile(dir, size, free); err != nil {
			room.Keep() // nothing was written, so no space will come back
			continue
		}
		if disks != nil {
			buffer.disk = disks.DiskOf(dir)
		}
		return buffer, nil
	}
	return nil, fmt.Errorf("a request of about %d bytes fits neither into the memory limit nor on a disk: %w; "+
		"free disk space, send smaller requests, or give the broker more memory", size, err)
}
