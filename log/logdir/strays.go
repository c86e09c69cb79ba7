package logdir

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"sync"
	"syscall"

	"gregor/internal/files/spare"
	"gregor/log/atomicfile"
	"gregor/log/vfs"
)

// strayList has the paths of the directories that are set aside, so that deleting a topic need not list all partitions.
// Some may have been removed since. Its mutex is a leaf.
type strayList struct {
	mu    sync.Mutex
	paths []string
}

func (l *strayList) add(path string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !slices.Contains(l.paths, path) {
		l.paths = append(l.paths, path)
	}
}

func (l *strayList) remove(path string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.paths = slices.DeleteFunc(l.paths, func(other string) bool { return other == path })
}

func (l *strayList) list() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.paths)
}

// Strays returns the paths of the logs that have been set aside. Somebody may have removed them since.
func (s *Set) Strays() (paths []string) {
	for _, d := range s.live() {
		paths = append(paths, d.strays.list()...)
	}
	return paths
}

// NoteStray announces a directory that the caller sets aside in one of the log directories.
func (s *Set) NoteStray(path string) {
	for _, d := range s.live() {
		if filepath.Clean(d.Path()) == filepath.Dir(path) {
			d.strays.add(path)
		}
	}
}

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
	var errs []error
	for _, path := range d.strays.list() {
		id, err := readTopicID(fsys, path)
		if errors.Is(err, syscall.EIO) { // other errors will not pass, as that of a damaged file
			errs = append(errs, err)
		}
		if err != nil || id == [16]byte{} || !isDeleted(id) {
			continue
		}
		tp, _ := parseName(filepath.Base(path))
		renamed := filepath.Join(d.Path(), deletedName(tp))
		if err := spare.Use(d.Path(), func() error { return atomicfile.RenameDir(fsys, path, renamed) }); err != nil {
			errs = append(errs, fmt.Errorf("deleting %s: %w", path, err))
			continue
		}
		d.strays.remove(path)
		paths = append(paths, path)
		d.removeAt(renamed, d.opts.Now().Add(max(d.opts.FileDeleteDelay, 0)))
	}
	if len(paths) > 0 {
		d.Touch()
		errs = append(errs, fsys.SyncDir(d.Path()))
	}
	return paths, errors.Join(errs...)
}
