package log

import (
	"fmt"
	"io/fs"
	"path/filepath"
	"time"

	"gregor/internal/files/osfile"
)

// fileCheckInterval is how long appends rely on the last check of the active segment.
const fileCheckInterval = time.Second

// fileChecks is the progress of the search for files that another program has removed. Guarded by Log.mu.
type fileChecks struct {
	last       time.Duration // when the writer's handle was last checked, counted from Log.opened
	nextSealed int

	// A write to a truncated file restores its size, and leaves zeros in place of the earlier writes. To detect that,
	// each check reads back the position probe of the segment written. latest is the position of the latest write.
	written       *segment
	latest, probe int64
}

// CheckFiles takes the log offline if another program has removed or replaced its active segment or its directory.
// Appends make the same check once a second. Each call also checks that one sealed segment, in turn, still exists, and
// reports a missing one to OnDamage's function.
func (l *Log) CheckFiles() {
	l.mu.Lock()
	defer l.mu.Unlock()
	list := *l.list.Load()
	if l.writable() != nil || list.active().checkFile() != nil || len(list) == 1 {
		return
	}
	l.damage.fileChecks.nextSealed = (l.damage.fileChecks.nextSealed + 1) % (len(list) - 1)
	sealed := list[l.damage.fileChecks.nextSealed]
	if err := osfile.CheckInPlace(l.fs.Stat, sealed.path(logExt), nil); err != nil {
		_ = sealed.corrupt(0, err) // Scrub tells whether retention or compaction did that
	}
}

// checkFileIfDue is checkFile for appends, which cannot afford a system call each.
func (s *segment) checkFileIfDue() error {
	l := s.log
	if time.Since(l.opened)-l.damage.fileChecks.last < fileCheckInterval {
		return nil
	}
	if filepath.Base(l.Dir()) == rebuildDir { // a rebuild is not told when its owner is moved or deleted
		return nil
	}
	return s.checkFile()
}

// checkFile takes the log offline unless s, the active segment, is still the file at its path. Log.mu must be held. The
// log itself renames, truncates or replaces that file only under Log.mu.
func (s *segment) checkFile() error {
	l := s.log
	var open fs.FileInfo
	if s.writer.pinned {
		l.damage.fileChecks.last = time.Since(l.opened)
		open = osfile.Describe(s.data.file)
	}
	if open != nil && open.Size() < s.size.Load() {
		return l.setOffline(s.shrunkTo(open.Size()))
	}
	if err := s.checkWritten(); err != nil {
		return err
	}
	return l.offlineIf(osfile.CheckInPlace(l.fs.Stat, s.path(logExt), open))
}

// noteWrite is called before each write to s, the active segment. If there is no earlier write to read back, it checks
// the file size, because the write would hide a truncation.
func (s *segment) noteWrite() error {
	c := &s.log.damage.fileChecks
	c.latest = s.size.Load()
	if c.written == s && c.probe < c.latest {
		return nil
	}
	c.written, c.probe = s, c.latest
	if open := osfile.Describe(s.data.file); open != nil && open.Size() < c.latest {
		return s.log.setOffline(s.shrunkTo(open.Size()))
	}
	return nil
}

// checkWritten takes the log offline if a batch that it wrote to s, the active segment, has turned into zeros.
func (s *segment) checkWritten() error {
	c := &s.log.damage.fileChecks
	if c.written != s || !s.writer.pinned || c.probe >= s.size.Load() {
		return nil
	}
	var offsetAndLength, zeros [12]byte
	if _, err := s.data.file.ReadAt(offsetAndLength[:], c.probe); err == nil && offsetAndLength == zeros {
		return s.log.setOffline(fmt.Errorf("%s has zeros at position %d, as after a truncation: its content was %w",
			s.path(logExt), c.probe, osfile.ErrVanished))
	}
	c.probe = c.latest
	return nil
}

// shrunkTo is the error for a file that another program has truncated, or overwritten with an older copy.
func (s *segment) shrunkTo(size int64) error {
	return fmt.Errorf("%s has %d bytes instead of %d: its content was %w", s.path(logExt), size, s.size.Load(),
		osfile.ErrVanished)
}
