package store

import (
	"path/filepath"
	"strconv"

	"gregor/log/vfs"
)

// A node that runs on a copy of its directory may have forgotten entries and votes, and nothing in the data can show
// that. The time at which the file system created raft.db does, because no program that copies files can set it.

// birth returns the creation time of raft.db as text, or "" if the file system does not record it.
func birth(path string) string {
	nanoseconds, ok := birthTime(filepath.Join(path, databaseFile))
	if !ok {
		return ""
	}
	return strconv.FormatInt(nanoseconds, 10) + "\n"
}

// IsCopy reports whether the quorum directory in dir is known to be a copy, such as a restored backup. If so, it also
// returns the file whose removal makes it count as the original.
func IsCopy(dir string) (mark string, copied bool) {
	path, err := locate(dir)
	if err != nil {
		return "", false
	}
	mark = filepath.Join(path, originalFile)
	recorded, err := vfs.ReadFile(vfs.OS(), mark, maxSmallFile)
	now := birth(path)
	return mark, err == nil && now != "" && string(recorded) != now
}

// MarkOriginal makes the quorum directory in dir count as the original, and later copies of it as copies. Call it when
// the node has all committed entries.
func MarkOriginal(dir string) error { return markOriginal(filepath.Join(dir, DirName)) }

func markOriginal(path string) error {
	mark, now := filepath.Join(path, originalFile), birth(path)
	if recorded, _ := vfs.ReadFile(vfs.OS(), mark, maxSmallFile); string(recorded) == now {
		return nil
	}
	if err := writeFile(mark+unfinishedSuffix, []byte(now)); err != nil {
		return err
	}
	return rename(mark+unfinishedSuffix, mark)
}
