package spill

import (
	"errors"
	"fmt"
	"sync/atomic"
)

// Area says which buffers are spilled, and where. A nil Area spills none.
type Area struct {
	// HeapBytes is the size of the largest buffer that belongs on the heap.
	HeapBytes int
	// Dirs are the directories to try. They should be on disks.
	Dirs []string

	online atomic.Pointer[func() []string]
}

// Follow replaces Dirs with the directories that online returns at each allocation. The Area may already be in use.
func (a *Area) Follow(online func() []string) {
	if a != nil {
		a.online.Store(&online)
	}
}

// Takes reports whether a buffer of size bytes is too large for the heap.
func (a *Area) Takes(size int) bool { return a != nil && size > a.HeapBytes }

// Allocate returns a buffer of size bytes. The caller must pass it to Free, and must not touch it after that.
// It leaves as much disk space again, for the records to be appended.
func (a *Area) Allocate(size int) ([]byte, error) { return a.AllocateIfFree(size, 2*int64(size)) }

// AllocateIfFree is Allocate on a disk that has at least free bytes left.
func (a *Area) AllocateIfFree(size int, free int64) (buffer []byte, err error) {
	dirs := a.Dirs
	if online := a.online.Load(); online != nil {
		dirs = (*online)()
	}
	err = errors.New("no log directory is online")
	for _, dir := range dirs {
		if buffer, err = mapFile(dir, size, free); err == nil {
			return buffer, nil
		}
	}
	return nil, fmt.Errorf("a request of about %d bytes fits neither into the memory limit nor on a disk: %w; "+
		"free disk space, send smaller requests, or give the broker more memory", size, err)
}
