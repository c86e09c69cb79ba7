package log

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"math"

	"gregor/internal/invariants"
	"gregor/log/batch"
	"gregor/log/vfs"
)

// loadIndexes validates the indexes of a sealed segment on first use, and rebuilds them if they are wrong.
func (s *segment) loadIndexes() error {
	if s.loaded.Load() {
		return nil
	}
	s.loadMu.Lock()
	defer s.loadMu.Unlock()
	if s.loaded.Load() {
		return nil
	}
	if s.discarded {
		return fs.ErrNotExist // the reader looks for the segment again
	}
	err := s.indexFault
	if err == nil {
		err = s.checkSealed()
	}
	if errors.Is(err, errIndex) {
		level := slog.LevelWarn
		if errors.Is(err, errSparseIndex) {
			level = slog.LevelInfo
		}
		s.log.logger.Log(context.Background(), level, "rebuilding the indexes of a segment", "file", s.path(logExt),
			"reason", err)
		err = s.rebuildIndexes()
	}
	var corrupt *CorruptError
	if errors.As(err, &corrupt) || errors.Is(err, fs.ErrPermission) {
		s.reportUnreadable(err)
	}
	if err != nil {
		return err
	}
	s.loaded.Store(true)
	return nil
}

// smallSegment is the size in bytes up to which scanning a whole segment is cheaper than opening its two indexes.
const smallSegment = 64 << 10

var errIndex = errors.New("index does not match the log")

// errSparseIndex proves no damage: the file may have been shortened, or index.interval.bytes lowered.
var errSparseIndex = fmt.Errorf("%w and its index.interval.bytes", errIndex)

// checkSealed compares the last entries of the indexes with the segment. If they match, the indexes are complete.
func (s *segment) checkSealed() error {
	size := s.size.Load()
	if err := s.readIndexes(size, math.MaxInt64, true); err != nil {
		return err
	}
	newest, err := s.times.floor(math.MaxInt64)
	if err != nil {
		return err
	}
	file, err := s.log.handles.acquire(&s.data, s, logExt)
	if err != nil {
		return err
	}
	defer s.log.handles.release(&s.data)
	ts, relative := int64(noTime), int64(0)
	if newest.number >= 0 {
		ts, relative = timeEntry(newest.entry[:])
		if err := s.checkNewest(file, ts, relative); err != nil {
			return err
		}
	}
	s.maxTime.Store(ts)
	return s.checkTail(file, ts)
}

// checkTail scans from the last index entry to the end, and fails for a batch that should have been indexed or is newer
// than the time index says.
func (s *segment) checkTail(file vfs.File, newest int64) error {
	last, err := s.offsets.floor(math.MaxInt64)
	if err != nil {
		return err
	}
	pos := int64(0)
	if last.number >= 0 {
		_, pos = offsetEntry(last.entry[:])
	}
	buf := s.log.handles.blocks.get()
	defer s.log.handles.blocks.put(buf)
	scan := scanner{file: file, pos: pos, end: s.size.Load(), buf: buf.b}
	// index.interval.bytes may have been different when the index was written.
	enough := int64(max(smallSegment, 4*s.log.cfg.Load().IndexIntervalBytes))
	for {
		err := scan.next()
		if err == io.EOF {
			return nil
		}
		if isDamage(err) && pos > 0 {
			return fmt.Errorf("%w: the last entry leads nowhere: %w", errIndex, err)
		}
		if err != nil {
			return s.damaged(&scan, err)
		}
		if scan.at-pos > enough {
			return fmt.Errorf("%w: no entry for the last %d bytes", errSparseIndex, scan.end-pos)
		}
		if scan.entry.MaxTimestamp > max(newest, noTime) {
			return fmt.Errorf("%w: the largest timestamp is not %d", errIndex, newest)
		}
	}
}

// rebuildIndexes indexes a sealed segment from its batch headers. Indexes that cannot be written stay in memory.
func (s *segment) rebuildIndexes() error {
	s.offsets.reset(0)
	s.times.reset(0)
	s.maxTime.Store(noTime)
	s.writer = segmentWriter{firstTime: noTime, indexedTime: noTime, maxTimeOffset: s.base}
	file, err := s.log.handles.acquire(&s.data, s, logExt)
	if err != nil {
		return err
	}
	defer s.log.handles.release(&s.data)
	buf := s.log.handles.chunks.get()
	defer s.log.handles.chunks.put(buf)
	scan := scanner{file: file, end: s.size.Load(), buf: buf.b}
	for err = scan.next(); err == nil; err = scan.next() {
		if !s.fits(scan.entry.LastOffset) || scan.entry.LastOffset < s.base {
			return s.damaged(&scan, fmt.Errorf("offset %d is not one of this segment", scan.entry.LastOffset))
		}
		s.addToIndexes(scan.at, &scan.entry)
	}
	if err != io.EOF {
		return s.damaged(&scan, err)
	}
	if err := s.seal(); err != nil {
		s.log.logger.Warn("rebuilt indexes cannot be written and stay in memory", "file", s.path(logExt), "error", err)
		return nil
	}
	s.log.needSync(&fileSync{s.log, s.name(indexExt)})
	s.log.needSync(&fileSync{s.log, s.name(timeExt)})
	return nil
}

// resume returns where recovery may begin to scan s, the future active segment, and keeps the indexes up to there. That
// is the last durable index entry at or before the batch with the largest timestamp, or else the start of s.
func (r *recovery) resume(s *segment, size int64) (entryPosition, error) {
	below := int64(math.MaxInt64) // relative offsets that count
	if !r.headersOnly {
		below = r.recoveryPoint - s.base
	}
	if size <= invariants.Threshold[int64]("small-segment", smallSegment, 256) || below <= 0 {
		return entryPosition{}, nil
	}
	at, err := s.resumeAt(size, below, r.headersOnly)
	if errors.Is(err, errIndex) {
		r.logger.Warn("rebuilding the indexes of a segment", "file", s.path(logExt), "reason", err)
		s.offsets.reset(0)
		s.times.reset(0)
		r.changed = true
		return entryPosition{}, nil
	}
	return at, err
}

func (s *segment) resumeAt(size, below int64, cheap bool) (entryPosition, error) {
	if err := s.readIndexes(size, below, cheap); err != nil {
		return entryPosition{}, err
	}
	newest, err := s.times.floor(math.MaxInt64)
	if err != nil {
		return entryPosition{}, err
	}
	ts, relative := timeEntry(newest.entry[:])
	entry, err := s.offsets.floor(relative)
	if newest.number < 0 || entry.number < 0 || err != nil {
		s.offsets.reset(0)
		s.times.reset(0)
		return entryPosition{}, err
	}
	indexed, pos := offsetEntry(entry.entry[:])
	s.size.Store(size)
	if err := s.checkNewest(s.data.file, ts, relative); err != nil {
		return entryPosition{}, err
	}
	first, err := s.entryAt(s.data.file, 0)
	if err != nil {
		return entryPosition{}, err
	}
	e, err := s.entryAt(s.data.file, pos)
	if err != nil {
		return entryPosition{}, err
	}
	if e.Magic >= 2 && e.LastOffset > s.base+indexed { // only a full scan can tell which is wrong
		return entryPosition{}, fmt.Errorf("%w: offset %d is not at byte %d", errIndex, s.base+indexed, pos)
	}
	s.offsets.reset(entry.number + 1)
	s.maxTime.Store(ts)
	s.writer.firstTime, s.writer.indexedTime, s.writer.maxTimeOffset = first.MaxTimestamp, ts, s.base+relative
	return entryPosition{pos: pos, size: e.Size, offset: e.BaseOffset}, nil
}

// checkNewest verifies the last entry of the time index: the batch at the relative offset must have timestamp ts.
func (s *segment) checkNewest(file vfs.File, ts, relative int64) error {
	from, err := s.lookup(s.base+relative, s.size.Load())
	if err != nil {
		return err
	}
	buf := s.log.handles.blocks.get()
	defer s.log.handles.blocks.put(buf)
	scan := scanner{file: file, pos: from, end: s.size.Load(), buf: buf.b}
	for err = scan.next(); err == nil; err = scan.next() {
		if scan.entry.LastOffset < s.base+relative {
			continue
		}
		if scan.entry.MaxTimestamp == ts && scan.entry.BaseOffset <= s.base+relative {
			return nil
		}
		break
	}
	if err != nil && err != io.EOF && !isDamage(err) {
		return err
	}
	return fmt.Errorf("%w: timestamp %d is not at offset %d", errIndex, ts, s.base+relative)
}

// entryAt reads the header of the entry at pos, which an index says is there.
func (s *segment) entryAt(file vfs.File, pos int64) (batch.Entry, error) {
	var head [batch.EntryHeaderSize]byte
	scan := scanner{file: file, pos: pos, end: s.size.Load(), buf: head[:]}
	err := scan.next()
	if err != nil && (err == io.EOF || isDamage(err)) {
		return batch.Entry{}, fmt.Errorf("%w: no batch at byte %d", errIndex, pos)
	}
	return scan.entry, err
}

// readIndexes loads the plausible prefix of both index files for a segment of size bytes, up to the relative offset
// below. With cheap, valid last entries are taken as proof that all are valid.
func (s *segment) readIndexes(size, below int64, cheap bool) error {
	lastKey, lastPos := int64(-1), int64(-1)
	err := s.offsets.readFile(cheap, below == math.MaxInt64, func(b []byte, first bool) bool {
		key, pos := offsetEntry(b)
		ok := (first || key > lastKey && pos > lastPos) && key >= 0 && pos >= 0 && key < below && pos < size
		lastKey, lastPos = key, pos
		return ok
	})
	if err != nil {
		return err
	}
	lastTime, lastRelative := int64(noTime), int64(-1)
	return s.times.readFile(cheap, below == math.MaxInt64, func(b []byte, first bool) bool {
		ts, relative := timeEntry(b)
		ok := (first || ts > lastTime && relative >= lastRelative) && ts >= 0 && relative >= 0 && relative < below
		lastTime, lastRelative = ts, relative
		return ok
	})
}

// readFile loads the longest prefix of the index file whose entries next accepts. With cheap, it checks only the last
// block unless that fails. With whole, a missing file or a rejected entry is an errIndex.
func (x *segmentIndex) readFile(cheap, whole bool, next func(b []byte, first bool) bool) error {
	x.reset(0)
	f, err := x.seg.log.openRead(x.seg.name(x.ext))
	if errors.Is(err, fs.ErrNotExist) {
		if whole {
			return fmt.Errorf("%w: %s is missing", errIndex, x.seg.name(x.ext))
		}
		return nil
	}
	if err != nil {
		return err
	}
	defer f.Close()
	size, err := f.Size()
	if err != nil {
		return err
	}
	n := int(size / int64(x.width))
	from := 0
	if cheap {
		from = max(0, n-blockBytes/x.width)
	}
	good, err := x.count(f, from, n, next)
	if err == nil && from > 0 && good < n {
		good, err = x.count(f, 0, n, next)
	}
	if err != nil {
		return err
	}
	if whole && (good < n || size%int64(x.width) != 0) {
		return fmt.Errorf("%w: %s has %d good entries in %d bytes", errIndex, x.seg.name(x.ext), good, size)
	}
	x.reset(good)
	return nil
}

// count returns the number of the first entry in [from, n) that next rejects, or n.
func (x *segmentIndex) count(f io.ReaderAt, from, n int, next func(b []byte, first bool) bool) (int, error) {
	blocks := &x.seg.log.handles.blocks
	buf := blocks.get()
	defer blocks.put(buf)
	per := len(buf.b) / x.width
	for at := from; at < n; at += per {
		b := buf.b[:min(per, n-at)*x.width]
		if _, err := f.ReadAt(b, int64(at*x.width)); err != nil {
			return 0, fmt.Errorf("reading %s: %w", x.seg.path(x.ext), noEOF(err))
		}
		for i := 0; i < len(b); i += x.width {
			if !next(b[i:i+x.width], at == from && i == 0) {
				return at + i/x.width, nil
			}
		}
	}
	return n, nil
}
