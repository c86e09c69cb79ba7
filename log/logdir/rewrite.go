package logdir

import (
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strconv"
	"strings"

	"gregor/log/vfs"
)

// rewriteFrom writes the files of the segments with offsets from the given one on to the disk again, and syncs them.
//
// After a failed sync the kernel takes the pages for written, so another sync alone would prove nothing. The pages may
// also have been dropped; the recovery that follows finds that by the checksums.
func rewriteFrom(fsys vfs.FS, dir string, offset int64) error {
	entries, err := fsys.List(dir)
	if err != nil {
		return err
	}
	var first int64
	for _, e := range entries {
		if base, ok := baseOffset(e.Name()); ok && base <= offset && filepath.Ext(e.Name()) == ".log" {
			first = max(first, base)
		}
	}
	buf := make([]byte, 1<<20)
	for _, e := range entries {
		if base, ok := baseOffset(e.Name()); ok && base >= first {
			if err := rewrite(fsys, filepath.Join(dir, e.Name()), buf); err != nil {
				return fmt.Errorf("writing the unsynced part of %s again: %w", dir, err)
			}
		}
	}
	return fsys.SyncDir(dir)
}

// baseOffset returns the offset in the name of a segment's file.
func baseOffset(name string) (int64, bool) {
	digits, _, _ := strings.Cut(name, ".")
	base, err := strconv.ParseInt(digits, 10, 64)
	return base, err == nil && isPartitionFile(name)
}

func rewrite(fsys vfs.FS, path string, buf []byte) (err error) {
	f, err := fsys.Open(path)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	for pos := int64(0); ; {
		n, err := f.ReadAt(buf, pos)
		if err != nil && !errors.Is(err, io.EOF) {
			return err
		}
		if n == 0 {
			return f.Sync()
		}
		if _, err := f.WriteAt(buf[:n], pos); err != nil {
			return err
		}
		pos += int64(n)
	}
}
