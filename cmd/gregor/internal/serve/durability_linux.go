package serve

import (
	"fmt"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
)

// DurabilityRisk returns why the file system of dir can lose synced data, and how to fix that. It is empty if no reason
// is known.
func DurabilityRisk(dir string) string {
	var volume unix.Statfs_t
	var file unix.Stat_t
	if unix.Statfs(dir, &volume) != nil || unix.Stat(dir, &file) != nil {
		return ""
	}
	return risk(os.DirFS("/"), uint32(volume.Type), uint64(file.Dev))
}

func risk(root fs.FS, kind uint32, device uint64) string {
	switch kind {
	case unix.TMPFS_MAGIC, unix.RAMFS_MAGIC:
		return "its file system is in memory; put log.dirs on a disk"
	case unix.EXT4_SUPER_MAGIC:
		return ext4Risk(root, device)
	}
	return ""
}

func ext4Risk(root fs.FS, device uint64) string {
	target, err := fs.ReadLink(root, fmt.Sprintf("sys/dev/block/%d:%d", unix.Major(device), unix.Minor(device)))
	if err != nil {
		return ""
	}
	name := path.Base(target)
	has := func(file, word string) bool {
		text, _ := fs.ReadFile(root, file) // a container may hide it
		return slices.Contains(strings.Fields(string(text)), word)
	}
	switch {
	case has(path.Join("sys/fs/ext4", name, "journal_task"), "<none>"):
		// The blocks of a growing file's extent tree then reach the disk in any order, and e2fsck clears a tree that is
		// inconsistent, with the parts that were synced long ago.
		return "its ext4 file system has no journal; unmount it and run tune2fs -O has_journal /dev/" + name
	case has(path.Join("proc/fs/ext4", name, "options"), "nobarrier"):
		return "its ext4 file system never flushes the disk's cache; unless that has a battery, mount /dev/" + name +
			" without nobarrier"
	}
	return ""
}
