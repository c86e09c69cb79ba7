package log

import (
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"
)

// A truncation below the high watermark removes records that consumers may have read, which happens after an unclean
// election. They are kept in the partition's directory, under a name that Kafka ignores, in the format of a segment.
const (
	savedExt      = ".truncated"
	maxSavedBytes = 64 << 20 // of one truncation
	maxSavedFiles = 4        // of one log
)

// saveCommitted copies what a truncation at cut removes, if any of it is below the high watermark. A failure does not
// stop the truncation, since the replica could then never catch up. It runs inside Log.change.
func (l *Log) saveCommitted(cut mark) {
	high := l.HighWatermark()
	if cut.offset >= high {
		return
	}
	logger := l.logger.With("dir", l.Dir(), "offset", cut.offset, "high_watermark", high, "end", l.EndOffset())
	path := filepath.Join(l.Dir(), l.keptName(cut.offset, savedExt))
	l.pruneKept(savedExt)
	saved, whole, err := l.copyFrom(cut, path)
	if err != nil {
		_ = l.fs.Remove(path) // it may not exist
		logger.Error("truncating committed records that the leader lacks; they could not be saved", "error", err)
		return
	}
	logger.Warn("truncating committed records that the leader lacks, as after an unclean election; "+
		"gregor repair prints or deletes their copy", "copy", path, "bytes", saved, "complete", whole)
}

// keptName returns a name for a copy of the records from offset on.
func (l *Log) keptName(offset int64, ext string) string {
	return fmt.Sprintf("%013d-%s", l.now().UnixMilli(), fileName(offset, ext))
}

// copyFrom durably copies up to maxSavedBytes of the log, from the given mark on, into a new file.
func (l *Log) copyFrom(from mark, path string) (saved int64, whole bool, err error) {
	out, err := l.fs.Create(path)
	if err != nil {
		return 0, false, err
	}
	defer func() { err = errors.Join(err, out.Close()) }()
	list, total := *l.list.Load(), int64(0)
	for _, s := range list[list.find(from.segment):] {
		size := s.size.Load() - from.pos
		total += size
		n, err := s.copyTo(io.NewOffsetWriter(out, saved), from.pos, min(size, maxSavedBytes-saved))
		if err != nil {
			return 0, false, err
		}
		saved, from.pos = saved+n, 0
	}
	return saved, saved == total, errors.Join(out.Sync(), l.fs.SyncDir(l.Dir()))
}

func (s *segment) copyTo(w io.Writer, pos, size int64) (int64, error) {
	if size == 0 {
		return 0, nil
	}
	file, err := s.log.handles.acquire(&s.data, s, logExt)
	if err != nil {
		return 0, err
	}
	defer s.log.handles.release(&s.data)
	return io.Copy(w, io.NewSectionReader(file, pos, size))
}

// pruneKept makes room for one more copy by removing the oldest.
func (l *Log) pruneKept(ext string) {
	entries, _ := l.fs.List(l.Dir()) // if this fails, so does the copy, which is reported
	var names []string
	for _, e := range entries {
		if strings.HasSuffix(e.Name(), ext) {
			names = append(names, e.Name())
		}
	}
	slices.Sort(names)
	for _, name := range names[:max(len(names)-maxSavedFiles+1, 0)] {
		path := filepath.Join(l.Dir(), name)
		l.logger.Warn("removing the oldest copy of truncated records", "file", path, "error", l.fs.Remove(path))
	}
}

// UnconfirmedExt names a copy of truncated records that were not known to be committed. Kafka ignores such files.
const UnconfirmedExt = ".unconfirmed"

// expireCopies removes the copies that ordinary crashes leave once the log start has passed their offsets. Nobody is
// asked to look at them, so they would keep records beyond their retention. The next deletion tries again.
func (l *Log) expireCopies(start int64) {
	entries, _ := l.fs.List(l.Dir())
	for _, e := range entries {
		ext := filepath.Ext(e.Name())
		if ext != tornExt && ext != UnconfirmedExt {
			continue
		}
		for part := range strings.SplitSeq(strings.TrimSuffix(e.Name(), ext), "-") {
			if offset, _, ok := parseFileName(part + ext); ok && offset < start {
				_ = l.fs.Remove(filepath.Join(l.Dir(), e.Name()))
			}
		}
	}
}
