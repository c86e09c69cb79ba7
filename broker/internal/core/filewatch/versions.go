package filewatch

import (
	"maps"
	"os"
	"slices"
)

// Versions identifies the contents of files, by path. The entry of anything but a regular file is nil.
type Versions map[string]os.FileInfo

// Stat returns the present versions. Call it before reading the files, so that no change is missed.
func Stat(paths ...string) Versions {
	v := Versions{}
	for _, path := range paths {
		v.Add(path)
	}
	return v
}

// Add records the present version of a file, unless v has an earlier one.
func (v Versions) Add(path string) {
	if _, known := v[path]; known {
		return
	}
	v[path] = nil
	if info, err := os.Stat(path); err == nil && info.Mode().IsRegular() { // reading the file reports the error
		v[path] = info
	}
}

// Paths returns the paths in no particular order.
func (v Versions) Paths() []string { return slices.Collect(maps.Keys(v)) }

// Changed reports whether any file has another version by now.
func (v Versions) Changed() bool { return !v.Equal(Stat(v.Paths()...)) }

// Equal compares inode, size and modification time.
func (v Versions) Equal(other Versions) bool { return maps.EqualFunc(v, other, sameVersion) }

// Same is Equal for one path.
func (v Versions) Same(other Versions, path string) bool { return sameVersion(v[path], other[path]) }

func sameVersion(a, b os.FileInfo) bool {
	if a == nil || b == nil {
		return a == b
	}
	return os.SameFile(a, b) && a.Size() == b.Size() && a.ModTime().Equal(b.ModTime())
}
