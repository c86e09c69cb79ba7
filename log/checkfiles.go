package log

import (
	"bytes"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"time"

	"gregor/internal/openfile"
)

// fileCheckInterval is how long appends rely on the last check of the active segment.
const fileCheckInterval = time.Second

// fileChecks is the progress of the search for files that another program has removed. Guarded by Log.mu.
type fileChecks struct {
	last       time.Duration // when the writer's handle was last checked, counted from Log.opened
	nextSealed int

	// A write to a truncated file restores its size, and leaves zeros up to the end of the write before it. So probes has
	// the position in written of the last non-zero byte of each write that the next check reads back.
	written *segment
	probes  []int64
}

// maxProbes bounds the memory of fileChecks, and the time of a check.
const maxProbes = 128

// CheckFiles takes the log offline if another program has removed or replaced its active segment or its directory.
// Appends do the same once a second. Each call also looks for one of the older segments, in turn, and reports a missing
// one to OnDamage's function.
func (l *Log) CheckFiles() {
	l.mu.Lock()
	defer l.mu.Unlock()
	list := *l.list.Load()
	if l.writable() != nil || list.active().checkFile() != nil || len(list) == 1 {
		return
	}
	l.fileChecks.nextSealed = (l.fileChecks.nextSealed + 1) % (len(list) - 1)
	sealed := list[l.fileChecks.nextSealed]
	if err := openfile.Check(l.fs.Stat, sealed.path(logExt), nil); err != nil {
		_ = sealed.corrupt(0, err) // Scrub tells whether retention or compaction did that
	}
}

// checkFileIfDue is checkFile for appends, which cannot afford a system call each.
func (s *segment) checkFileIfDue() error {
	l := s.log
	if time.Since(l.opened)-l.fileChecks.last < fileCheckInterval {
		return nil
	}
	if filepath.Base(l.Dir()) == rebuildDir { // it is not told when the log that it is to replace is moved or deleted
		return nil
	}
	return s.checkFile()
}

// checkFile takes the log offline unless s, the active segment, is still the file at its path. Log.mu must be held, as
// it is whenever the log itself renames, cuts or replaces that file.
func (s *segment) checkFile() error {
	l := s.log
	var open fs.FileInfo
	if s.writer.pinned {
		l.fileChecks.last = time.Since(l.opened)
		open = openfile.Describe(s.data.file)
	}
	if open != nil && open.Size() < s.size.Load() {
		return l.setOffline(s.shrunkTo(open.Size()))
	}
	if err := s.checkWritten(); err != nil {
		return err
	}
	return l.offlineIf(openfile.Check(l.fs.Stat, s.path(logExt), open))
}

// noteWrite precedes the write of b at the end of s, the active segment. If there is no earlier write to read back, it
// checks the size instead, while that still shows a truncation.
func (s *segment) noteWrite(b []byte) error {
	c, size := &s.log.fileChecks, s.size.Load()
	if len(c.probes) == maxProbes {
		if err := s.checkWritten(); err != nil {
			return err
		}
	}
	if c.keepProbesOf(s); len(c.probes) == 0 {
		if open := openfile.Describe(s.data.file); open != nil && open.Size() < size {
			return s.log.setOffline(s.shrunkTo(open.Size()))
		}
	}
	if n := len(bytes.TrimRight(b, "\x00")); n > 0 {
		c.probes = append(c.probes, size+int64(n)-1)
	}
	return nil
}

// keepProbesOf drops the probes of other segments, and those of writes that were taken back.
func (c *fileChecks) keepProbesOf(s *segment) {
	n := len(c.probes)
	for n > 0 && (c.written != s || c.probes[n-1] >= s.size.Load()) {
		n--
	}
	c.written, c.probes = s, c.probes[:n]
}

// checkWritten takes the log offline if the end of a write to s, the active segment, has turned into zeros.
func (s *segment) checkWritten() error {
	c := &s.log.fileChecks
	if c.keepProbesOf(s); len(c.probes) == 0 || !s.writer.pinned {
		return nil
	}
	buf := s.log.handles.blocks.get()
	defer s.log.handles.blocks.put(buf)
	for rest := c.probes; len(rest) > 0; {
		from := rest[0]
		n, _ := slices.BinarySearch(rest, from+int64(len(buf.b)))
		read, _ := s.data.file.ReadAt(buf.b[:rest[n-1]-from+1], from) // a failure proves nothing
		for _, pos := range rest[:n] {
			if pos-from < int64(read) && buf.b[pos-from] == 0 {
				return s.log.setOffline(fmt.Errorf("%s has zeros at position %d, as after a truncation: its content was %w",
					s.path(logExt), pos, openfile.ErrVanished))
			}
		}
		rest = rest[n:]
	}
	c.probes = slices.Delete(c.probes, 0, len(c.probes)-1) // the last write can still be cut
	return nil
}

// shrunkTo is the error for a file that another program has truncated, or overwritten with an older copy.
func (s *segment) shrunkTo(size int64) error {
	return fmt.Errorf("%s has %d bytes instead of %d: its content was %w", s.path(logExt), size, s.size.Load(),
		openfile.ErrVanished)
}
