//go:build linux || darwin

package shortage

import (
	"os"
	"runtime"

	"golang.org/x/sys/unix"

	"gregor/internal/files/osfile"
)

func inodes(dir string) usage {
	var st unix.Statfs_t
	if unix.Statfs(dir, &st) != nil {
		return usage{}
	}
	return inodeUsage(st.Files, st.Ffree, st.Bavail*uint64(st.Bsize))
}

func descriptors() usage {
	limit := uint64(osfile.Limit())
	path := "/dev/fd"
	if runtime.GOOS == "linux" {
		path = "/proc/self/fd"
		// Since Linux 6.2 the size is the count, which saves listing every connection.
		if info, err := os.Stat(path); err == nil && info.Size() > 0 {
			return usage{used: uint64(info.Size()), limit: limit}
		}
	}
	dir, err := os.Open(path)
	if osfile.NoFiles(err) {
		return usage{used: limit, limit: limit}
	}
	if err != nil {
		return usage{}
	}
	defer dir.Close()
	names, _ := dir.Readdirnames(0) // a partial list is a lower bound
	return usage{used: uint64(len(names)), limit: limit}
}
