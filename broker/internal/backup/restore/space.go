package restore

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"gregor/broker/internal/core/prose"
	"gregor/broker/internal/storage/diskspace"
	"gregor/broker/internal/storage/metadatadir"
	"gregor/internal/files/osfile"
	"gregor/log/vfs"
)

const (
	// partitionOverhead is the blocks of a partition's directory and small files.
	partitionOverhead = 24 << 10
	// bytesPerIndexByte follows from the 20 bytes that a log's indexes take for each 4 KiB.
	bytesPerIndexByte = 200
	// recordOverhead is about what a batch adds to each key and value.
	recordOverhead = 12
)

// disk is a file system that gets logs.
type disk struct {
	dirs   []string
	usage  vfs.Usage // in which the files of an interrupted restore count as free
	needed int64
}

// checkDisks refuses directories that cannot take the restore, and warns of those that it would nearly fill.
func (p *plan) checkDisks() error {
	for _, dir := range metadatadir.SearchPath(p.Settings) {
		if _, err := writableAncestor(dir); err != nil {
			return err
		}
	}
	disks, err := findDisks(p.Settings.LogDirs)
	if err != nil {
		return err
	}
	for i, part := range p.partitions() {
		disks[i%len(disks)].needed += p.bytesOnDisk(part) // empty directories get partitions in turn
	}
	for i, d := range disks {
		dirs := strings.Join(d.dirs, ",")
		after := vfs.Usage{Total: d.usage.Total, Free: d.usage.Free - d.needed}
		switch {
		case d.dirs[0] != p.Settings.LogDirs[i] || d.usage.Total <= 0: // checked already, or the size is unknown
		case after.Free < 0:
			return fmt.Errorf("%s has %s free, and the restore needs %s there; make room, or name a larger disk in "+
				"--data-dir or log.dirs", dirs, prose.Bytes(d.usage.Free), prose.Bytes(d.needed))
		case diskspace.PassesWatermark(p.Settings.Disk, after):
			fmt.Fprintf(p.Out, "Only %s stays free in %s, which is beyond a disk watermark: the broker will reject "+
				"writes or delete old records. Make room before you start it.\n\n", prose.Bytes(after.Free), dirs)
		}
	}
	return nil
}

func (p *plan) bytesOnDisk(part *partition) int64 {
	size := part.Extents(part.LocalStart()).Bytes()
	if part.End == 0 {
		for _, r := range p.backup.Logs[part.Partition] {
			size += int64(len(r.Key) + len(r.Value) + recordOverhead)
		}
	}
	return size + size/bytesPerIndexByte + partitionOverhead
}

// findDisks returns the disk of each directory. Directories on one file system share theirs.
func findDisks(dirs []string) (disks []*disk, _ error) {
	byDevice := map[uint64]*disk{}
	for _, dir := range dirs {
		existing, err := writableAncestor(dir)
		if err != nil {
			return nil, err
		}
		device, known := diskspace.DeviceOf(vfs.OS(), existing)
		d := byDevice[device]
		if d == nil || !known {
			d = new(disk)
			d.usage, _ = vfs.OS().Usage(existing) // a file system that does not tell is not checked
			byDevice[device] = d
		}
		d.dirs = append(d.dirs, dir)
		d.usage.Free += sizeOfFiles(dir)
		disks = append(disks, d)
	}
	return disks, nil
}

// writableAncestor returns dir if it exists, or else the directory in which it would be created.
func writableAncestor(dir string) (string, error) {
	existing := metadatadir.Absolute(dir)
	info, err := os.Stat(existing)
	for errors.Is(err, fs.ErrNotExist) && existing != filepath.Dir(existing) {
		existing = filepath.Dir(existing)
		info, err = os.Stat(existing)
	}
	switch {
	case err != nil:
	case !info.IsDir():
		err = syscall.ENOTDIR
	default:
		err = osfile.CheckWritable(existing)
	}
	if err != nil {
		return "", fmt.Errorf("cannot write to %s: %w; run the restore as the broker's user, or choose another directory",
			dir, err)
	}
	return existing, nil
}

// sizeOfFiles leaves out what it cannot read.
func sizeOfFiles(dir string) (size int64) {
	_ = fs.WalkDir(os.DirFS(dir), ".", func(_ string, entry fs.DirEntry, err error) error {
		if err == nil && entry.Type().IsRegular() {
			if info, err := entry.Info(); err == nil {
				size += info.Size()
			}
		}
		return nil
	})
	return size
}
