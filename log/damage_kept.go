package log

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"path/filepath"
	"strings"

	"gregor/internal/files/osfile"
	"gregor/log/atomicfile"
	"gregor/log/vfs"
)

// This file sets aside the records that leave a log for any reason but retention and compaction. damage_kinds.go has
// the table of these files: how many stay, whether they expire, and whether they move with their partition.

// maxSavedBytes limits the copy that one truncation makes.
const maxSavedBytes = 64 << 20

// keptName returns a name for a copy of the records from offset on.
func (l *Log) keptName(offset int64, ext string) string {
	return fmt.Sprintf("%013d-%s", l.now().UnixMilli(), fileName(offset, ext))
}

// cutName returns the new path of a segment's file that is set aside as a whole.
func (l *Log) cutName(path string) string {
	return fmt.Sprintf("%s.%d%s", path, l.now().UnixMilli(), cutExt)
}

// saveCommitted copies what a truncation at cut removes, if consumers may have read any of it, as after an unclean
// election. A failure does not stop the truncation, or the replica could never catch up. It runs inside changeFiles.
func (l *Log) saveCommitted(cut logPosition) {
	high := l.HighWatermark()
	if cut.offset >= high {
		return
	}
	logger := l.logger.With("dir", l.Dir(), "offset", cut.offset, "high_watermark", high, "end", l.EndOffset())
	path := filepath.Join(l.Dir(), l.keptName(cut.offset, truncatedExt))
	l.pruneKept(truncatedExt)
	saved, whole, err := l.copyFrom(cut, path)
	if err != nil {
		_ = l.fs.Remove(path) // it may not exist
		logger.Error("truncating committed records that the leader lacks; they could not be saved", "error", err)
		return
	}
	logger.Warn("truncating committed records that the leader lacks, as after an unclean election; "+
		"gregor repair prints or deletes their copy", "copy", path, "bytes", saved, "complete", whole)
}

// copyFrom durably copies up to maxSavedBytes of the log, from the given position on, into a new file.
func (l *Log) copyFrom(from logPosition, path string) (saved int64, whole bool, err error) {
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

// keepSegment renames a segment that recovery removes from the log. After a power cut its records were never synced,
// but a segment that was deleted or truncated by hand leaves the same gap.
func (r *recovery) keepSegment(s *segment) error {
	info, err := r.fs.Stat(s.path(logExt))
	if err != nil || info.Size() == 0 {
		return err
	}
	renamed := r.cutName(s.path(logExt))
	r.logger.Warn("removing a segment from the log: records before it are missing, after a power cut or because "+
		"a segment was deleted or truncated; gregor repair prints or deletes the renamed file",
		"file", s.path(logExt), "renamed", renamed, "bytes", info.Size(), "offset", r.end)
	return r.fs.Rename(s.path(logExt), renamed)
}

// renameBelowStart sets aside the first n segments, which lie below a log start that has no checksum.
func (r *recovery) renameBelowStart(n int) error {
	stamp := fmt.Sprintf(".%d", r.now().UnixMilli())
	r.logger.Warn("segments below a log start that has no checksum are renamed; delete them if that start is right, "+
		"or see docs/reference/damage.md#what-a-start-cannot-notice",
		"dir", r.Dir(), "start", r.StartOffset(), "suffix", stamp+".*"+cutExt)
	for i, s := range r.list[:n] {
		if err := r.fs.Rename(s.path(logExt), s.path(logExt)+stamp+belowStartSuffix(r.list[i+1].base)); err != nil {
			return err
		}
	}
	return nil
}

// keepOriginal durably sets aside the file of a segment that an interrupted compaction replaces.
func (l *Log) keepOriginal(path string) error {
	renamed := l.cutName(path)
	l.logger.Warn("keeping a segment that an interrupted compaction replaces; delete the renamed file if you do "+
		"not need it", "file", path, "renamed", renamed)
	return errors.Join(l.fs.Rename(path, renamed), l.fs.SyncDir(l.Dir()))
}

// keepTorn copies a tail that looks like a torn write, unless it is only zeros. It may be damage, because a power cut
// can take the sync point that would show that. A full disk is an error only if the tail has intact batches.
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

// keepDamaged copies bytes that recovery removes although they were durable.
func (r *recovery) keepDamaged(content sizedReader) error {
	name := r.keptName(r.end, damagedExt)
	if err := r.copyAside(name, content); err != nil {
		return err
	}
	r.logger.Warn("what is left of the missing records is kept in a file; gregor repair prints or deletes it",
		"file", filepath.Join(r.Dir(), name))
	return nil
}

// keepUnreplayed copies the appends in the commit log that do not continue the log.
func (r *recovery) keepUnreplayed() error {
	batches, err := r.redo.BytesAbove(r.end)
	if err != nil || len(batches) == 0 {
		return err
	}
	name := r.keptName(r.end, UnreplayedExt)
	if err := r.copyAside(name, bytes.NewReader(batches)); err != nil {
		return err
	}
	r.logger.Warn("the last records in the commit log do not continue the log and are saved in a file; they were not "+
		"acknowledged, unless a file was damaged, deleted or replaced", "file", filepath.Join(r.Dir(), name), "end", r.end)
	return nil
}

type sizedReader interface {
	io.Reader
	Size() int64
}

// copyAside durably creates a file in the log's directory.
func (r *recovery) copyAside(name string, content sizedReader) error {
	err := atomicfile.ReplaceWith(r.fs, filepath.Join(r.Dir(), name), func(out vfs.File) error {
		_, err := io.Copy(io.NewOffsetWriter(out, 0), content)
		return errors.Join(err, out.Sync())
	})
	if osfile.NoSpace(err) && !errors.Is(err, osfile.ErrNoInodes) {
		err = &NoRoomError{Bytes: content.Size(), Err: err}
	}
	if err != nil {
		return fmt.Errorf("saving the bytes after offset %d before the segment is cut: %w", r.end, err)
	}
	return r.fs.SyncDir(r.Dir())
}

// pruneKept makes room for one more copy by removing the oldest.
func (l *Log) pruneKept(ext string) {
	entries, _ := l.fs.List(l.Dir()) // if this fails, so does the copy, which is reported
	for _, e := range SurplusKept(entries, ext) {
		path := filepath.Join(l.Dir(), e.Name())
		l.logger.Warn("removing the oldest copy of truncated records", "file", path, "error", l.fs.Remove(path))
	}
}

// expireCopies removes the copies that expire and lie below the log start. After a failure, the next call tries again.
func (l *Log) expireCopies(start int64) {
	entries, _ := l.fs.List(l.Dir())
	for _, e := range entries {
		if kind, _ := KeptKindOf(e.Name()); !kind.Expires {
			continue
		}
		ext := filepath.Ext(e.Name())
		for part := range strings.SplitSeq(strings.TrimSuffix(e.Name(), ext), "-") {
			if offset, _, ok := parseFileName(part + ext); ok && offset < start {
				_ = l.fs.Remove(filepath.Join(l.Dir(), e.Name()))
			}
		}
	}
}

// copyKept copies those kept files in a listing of the log's directory that move with it, and are not copied yet.
func (m *Move) copyKept(ctx context.Context, entries []fs.DirEntry) error {
	for _, e := range entries {
		if kind, _ := KeptKindOf(e.Name()); !kind.Moves {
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
