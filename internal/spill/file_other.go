//go:build !linux

package spill

func mapFile(_ string, size int, _ int64) (*Buffer, error) {
	return &Buffer{Bytes: make([]byte, size)}, nil
}

// Free leaves the buffer to the garbage collector.
func (b *Buffer) Free() { b.room.Keep() }
