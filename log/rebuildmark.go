package log

import (
	"errors"
	"io/fs"
	"path/filepath"
)

// rebuildMark is an empty file that says that the log must be rebuilt.
const rebuildMark = "rebuild-needed"

// NeedsRebuild reports what SetNeedsRebuild has stored last.
func (l *Log) NeedsRebuild() bool { return l.needsRebuild.Load() }

// SetNeedsRebuild durably notes whether the log may lack records that its leader has, below its end. That is so after a
// truncation of records in whose favour compaction or a coordinator has removed older ones.
func (f *Follower) SetNeedsRebuild(needed bool) error {
	l := f.log
	l.files.Lock()
	defer l.files.Unlock()
	l.mu.Lock()
	err := f.check()
	l.mu.Unlock()
	if err != nil || l.NeedsRebuild() == needed {
		return err
	}
	path := filepath.Join(l.Dir(), rebuildMark)
	if needed {
		err = writeFile(l.fs, path, nil)
	} else if err = l.fs.Remove(path); errors.Is(err, fs.ErrNotExist) {
		err = nil
	}
	if err == nil {
		err = l.fs.SyncDir(l.Dir())
	}
	if err == nil {
		l.needsRebuild.Store(needed)
	}
	return err
}
