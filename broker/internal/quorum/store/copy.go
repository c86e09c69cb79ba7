package store

import (
	"path/filepath"
	"strconv"

	"gregor/broker/internal/core/stamp"
	"gregor/internal/meta/boltfile"
	"gregor/log/vfs"
)

// A node that runs on a copy of its directory may have forgotten entries and votes, and nothing in the data can show
// that. The time at which the file system created raft.db does, because no program that copies files can set it.
// An older raft.db that is copied over the file keeps that time, but is behind the revision file.

// overwritten takes the place of the creation time once raft.db is known to be an older copy.
const overwritten = "overwritten\n"

// recordRevision follows each change of raft.db. A revision that is too low raises no false alarm, so it is not worth a
// sync or a failure.
func recordRevision(path string) {
	if id, err := boltfile.LastTransaction(filepath.Join(path, databaseFile)); err == nil {
		_ = stamp.Write(vfs.OS(), filepath.Join(path, revisionFile), strconv.FormatUint(id, 10))
	}
}

// markIfOverwritten makes the directory count as a copy if raft.db is older than it has been.
func markIfOverwritten(path string) error {
	id, err := boltfile.LastTransaction(filepath.Join(path, databaseFile))
	recorded, _ := strconv.ParseUint(stamp.Read(vfs.OS(), filepath.Join(path, revisionFile)), 10, 64)
	if err != nil || id >= recorded {
		return err
	}
	if err := writeMark(path, overwritten); err != nil {
		return err
	}
	recordRevision(path)
	return nil
}

// birth returns the creation time of raft.db as text, or "" if the file system does not record it.
func birth(path string) string {
	nanoseconds, ok := stamp.Birth(filepath.Join(path, databaseFile))
	if !ok {
		return ""
	}
	return strconv.FormatInt(nanoseconds, 10) + "\n"
}

// IsCopy reports whether the quorum directory in dir is known to be a copy, such as a restored backup. If so, it also
// returns the file whose removal makes it count as the original. Call it after Open.
func IsCopy(dir string) (mark string, copied bool) {
	path, err := locate(dir)
	if err != nil {
		return "", false
	}
	mark = filepath.Join(path, originalFile)
	recorded, err := vfs.ReadFile(vfs.OS(), mark, maxSmallFile)
	now := birth(path)
	return mark, err == nil && (now != "" && string(recorded) != now || string(recorded) == overwritten)
}

// MarkOriginal makes the quorum directory in dir count as the original, and later copies of it as copies. Call it when
// the node has all committed entries.
func MarkOriginal(dir string) error { return markOriginal(filepath.Join(dir, DirName)) }

// MarkCopy makes the quorum directory in dir count as a copy, for one that cannot be recognized.
func MarkCopy(dir string) error {
	path, err := claim(dir)
	if err != nil {
		return err
	}
	return writeMark(path, overwritten)
}

func markOriginal(path string) error { return writeMark(path, birth(path)) }

func writeMark(path, text string) error {
	mark := filepath.Join(path, originalFile)
	if recorded, _ := vfs.ReadFile(vfs.OS(), mark, maxSmallFile); string(recorded) == text {
		return nil
	}
	if err := writeFile(mark+unfinishedSuffix, []byte(text)); err != nil {
		return err
	}
	return rename(mark+unfinishedSuffix, mark)
}
