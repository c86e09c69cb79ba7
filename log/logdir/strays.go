package logdir

import (
	"errors"
	"fmt"
	"path/filepath"
	"syscall"

	"gregor/internal/files/spare"
	"gregor/log/atomicfile"
	"gregor/log/vfs"
)

// WriteTopicID durably says in a directory of copied records to which topic they belong, unless the id is zero.
func WriteTopicID(fsys vfs.FS, dir string, id [16]byte) error {
	if id == [16]byte{} {
		return nil
	}
	if err := replaceFile(fsys, dir, topicIDFile, formatTopicID(id)); err != nil {
		return err
	}
	return fsys.SyncDir(dir)
}

// DeleteStrays durably deletes the directories that were set aside and have the id of a deleted topic. It returns
// their paths. One without an id stays, since it may be of an earlier topic of the same name.
func (s *Set) DeleteStrays(isDeleted func(topicID [16]byte) bool) (paths []string, err error) {
	for _, d := range s.live() {
		deleted, failure := d.deleteStrays(isDeleted)
		paths = append(paths, deleted...)
		err = errors.Join(err, failure)
	}
	return paths, err
}

func (d *Dir) deleteStrays(isDeleted func([16]byte) bool) (paths []string, _ error) {
	if err := d.begin(); err != nil {
		return nil, err
	}
	defer d.end()
	fsys := d.opts.FS
	entries, err := fsys.List(d.Path())
	errs := []error{err}
	for _, e := range entries {
		tp, kind := parseName(e.Name())
		if kind != stray {
			continue
		}
		path := filepath.Join(d.Path(), e.Name())
		id, err := readTopicID(fsys, path)
		if errors.Is(err, syscall.EIO) { // other errors will not pass, as that of a damaged file
			errs = append(errs, err)
		}
		if err != nil || id == [16]byte{} || !isDeleted(id) {
			continue
		}
		renamed := filepath.Join(d.Path(), deletedName(tp))
		if err := spare.Use(d.Path(), func() error { return atomicfile.RenameDir(fsys, path, renamed) }); err != nil {
			errs = append(errs, fmt.Errorf("deleting %s: %w", path, err))
			continue
		}
		paths = append(paths, path)
		d.removeAt(renamed, d.opts.Now().Add(max(d.opts.FileDeleteDelay, 0)))
	}
	if len(paths) > 0 {
		d.Touch()
		errs = append(errs, fsys.SyncDir(d.Path()))
	}
	return paths, errors.Join(errs...)
}
