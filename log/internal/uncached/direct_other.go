//go:build !linux

package uncached

import "gregor/log/vfs"

func setDirect(vfs.File, bool) bool { return false }
