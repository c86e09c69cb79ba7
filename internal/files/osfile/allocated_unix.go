//go:build unix

package osfile

import (
	"io/fs"
	"syscall"
)

// Allocated returns the disk space that a file takes, which may be more than its size.
func Allocated(info fs.FileInfo) int64 {
	if stat, ok := info.Sys().(*syscall.Stat_t); ok {
		return int64(stat.Blocks) * 512
	}
	return info.Size()
}
