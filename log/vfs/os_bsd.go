//go:build darwin || freebsd

package vfs

import "golang.org/x/sys/unix"

// blockSize is the unit of the block counts in st.
func blockSize(st *unix.Statfs_t) int64 { return int64(st.Bsize) }
