package log

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"path/filepath"
	"slices"
	"strings"

	"gregor/internal/files/atomicfile"
	"gregor/internal/files/osfile"
	"gregor/log/vfs"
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

// keepSegment keeps the records of a segment after the cut under another name. After a power cut they were never synced,
// but a segment that was deleted or truncated by hand leaves the same gap.
func (r *recovery) keepSegment(s *segment) error {
	info, err := r.fs.Stat(s.path(logExt))
	if err != nil || info.Size() == 0 {
		return err
	}
	kept := fmt.Sprintf("%s.%d.cut", s.path(logExt), r.now().UnixMilli())
	r.logger.Warn("removing a segment from the log: records before it are missing, after a power cut or because "+
		"a segment was deleted or truncated; gregor repair prints or deletes the renamed file",
		"file", s.path(logExt), "renamed", kept, "bytes", info.Size(), "offset", r.end)
	return r.fs.Rename(s.path(logExt), kept)
}

// belowStartSuffix ends the name of a segment that was set aside below an unproven log start. It has the base offset of
// the next segment, and tells the file from other *.cut files, whose offsets may have been used again.
func belowStartSuffix(next int64) string { return fmt.Sprintf(".before-%d.cut", next) }

// tornExt names the copy of a tail that looks like a torn write. A power cut can take the sync point that would have
// shown it to be damage.
const tornExt = ".torn"

// keepTorn copies a torn tail to a file, unless it is only zeros. A full disk is an error only if it has intact batches.
func (t *segmentTail) keepTorn() (name string, err error) {
	_, hasBatches := t.nextIntact(math.MaxInt64)
	if _, ok := t.batchAt(t.start, true); ok {
		hasBatches = true
	}
	if !hasBatches && t.isBlank() || t.err != nil {
		return "", t.err
	}
	t.pruneKept(tornExt)
	name = t.keptName(t.end, tornExt)
	if err = t.copyAside(name, t.section(t.start, t.scan.end)); osfile.NoSpace(err) && !hasBatches {
		return "", nil
	}
	return name, err
}

func (t *segmentTail) isBlank() bool {
	step := int64(len(t.scan.buf))
	for pos := t.start; pos < t.scan.end; pos += step {
		if !isZeros(t.bytes(pos, step)) {
			return false
		}
	}
	return true
}

// damagedExt names the copy of bytes that recovery has removed although they were durable. Only an operator deletes it.
const damagedExt = ".damaged"

func (r *recovery) keepDamaged(content io.Reader) error {
	name := r.keptName(r.end, damagedExt)
	if err := r.copyAside(name, content); err != nil {
		return err
	}
	r.logger.Warn("what is left of the missing records is kept in a file; gregor repair prints or deletes it",
		"file", filepath.Join(r.Dir(), name))
	return nil
}

// unreplayedExt names the copy of entries that do not continue the log.
const unreplayedExt = ".unreplayed"

// keepUnreplayed saves the appends for which the log has no place.
func (r *recovery) keepUnreplayed() error {
	var batches bytes.Buffer
	for i, e := range r.redo.Entries {
		if e.End <= r.end {
			continue
		}
		b, err := r.redo.Bytes(&r.redo.Entries[i])
		if err != nil {
			return err
		}
		batches.Write(b)
	}
	if batches.Len() == 0 {
		return nil
	}
	name := r.keptName(r.end, unreplayedExt)
	if err := r.copyAside(name, &batches); err != nil {
		return err
	}
	r.logger.Warn("the last records in the commit log do not continue the log and are saved in a file; they were not "+
		"acknowledged, unless a file was damaged, deleted or replaced", "file", filepath.Join(r.Dir(), name), "end", r.end)
	return nil
}

// copyAside durably creates a file in the log's directory.
func (r *recovery) copyAside(name string, content io.Reader) error {
	err := atomicfile.ReplaceWith(r.fs, filepath.Join(r.Dir(), name), func(out vfs.File) error {
		_, err := io.Copy(io.NewOffsetWriter(out, 0), content)
		return errors.Join(err, out.Sync())
	})
	if err != nil {
		return fmt.Errorf("saving the bytes after offset %d before the segment is cut: %w", r.end, err)
	}
	return r.fs.SyncDir(r.Dir())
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

// copySetAside copies the files that a recovery has left to the operator. They may have the only copy of some records.
func (m *Move) copySetAside(ctx context.Context) error {
	entries, err := m.log.fs.List(m.log.Dir())
	if err != nil {
		return err
	}
	for _, e := range entries {
		if !slices.Contains([]string{damagedExt, unreplayedExt, ".cut"}, filepath.Ext(e.Name())) {
			continue
		}
		if err := ctx.Err(); err != nil {
			return err
		}
		if err := m.copyFile(e.Name()); err != nil {
			return fmt.Errorf("copying %s to %s: %w; if you do not need the file, delete it with gregor repair",
				filepath.Join(m.log.Dir(), e.Name()), m.dir, err)
		}
	}
	return nil
}
