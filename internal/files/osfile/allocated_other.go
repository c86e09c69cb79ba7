//go:build !unix

package osfile

import "io/fs"

// Allocated returns the size of a file, because this system does not tell how much space it takes.
func Allocated(info fs.FileInfo) int64 { return info.Size() }
