//go:build unix

package bucket

import (
	"runtime"

	"golang.org/x/sys/unix"
)

// newPartBuffer takes memory outside the Go heap, where the collector would let as much garbage pile up beside it.
func newPartBuffer() *partBuffer {
	data, err := unix.Mmap(-1, 0, partBytes, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_PRIVATE|unix.MAP_ANON)
	if err != nil {
		return &partBuffer{make([]byte, partBytes)}
	}
	b := &partBuffer{data}
	runtime.AddCleanup(b, func(data []byte) { _ = unix.Munmap(data) }, data)
	return b
}
