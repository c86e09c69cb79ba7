//go:build !linux

package spill

func mapFile(_ string, size int, _ int64) ([]byte, error) { return make([]byte, size), nil }

// Free leaves a buffer from Allocate to the garbage collector.
func Free([]byte) {}
