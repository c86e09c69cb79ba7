package logdir

import (
	"path/filepath"

	"gregor/internal/files/osfile"
)

// CheckDir returns an error if the directory that was opened at path has been removed, emptied, replaced or unmounted.
// If only its commit log is gone, the segments are synced and a new one is created. The cost does not depend on the
// number of partitions, for which there is [gregor/log.Log.CheckFiles].
func (s *Set) CheckDir(path string) error {
	for _, m := range s.all() {
		if m.path == path && m.dir != nil {
			return m.dir.checkFiles()
		}
	}
	return nil
}

func (d *Dir) checkFiles() error {
	// The lock file stands for the directory, because it is always open.
	if err := osfile.CheckInPlace(d.opts.FS.Stat, filepath.Join(d.Path(), lockFile), osfile.Describe(d.lock)); err != nil {
		return err
	}
	// rm DIR/* leaves the lock file.
	if err := osfile.CheckInPlace(d.opts.FS.Stat, filepath.Join(d.Path(), metaFile), nil); err != nil {
		return err
	}
	d.commitLog.CheckFile()
	return nil
}
