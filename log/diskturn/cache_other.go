//go:build !linux

package diskturn

import "gregor/log/vfs"

// Cached reports true, because only Linux tells what is in the page cache.
func Cached(vfs.File, int64, int64) bool { return true }

func load(vfs.File, int64, int64) {}
