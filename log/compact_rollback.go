package log

import (
	"errors"
	"io/fs"
	"math"
	"path/filepath"
	"slices"
)

// unsizedSwap is a swap whose size Contents does not record. If it ends below the next segment, either compaction has
// removed the records between them, or the file was truncated. Restoring the original segments is right in both cases.
type unsizedSwap struct {
	*Log
	base, end int64
	next      int64     // the base of the first segment that it leaves in place; math.MaxInt64 if there is none
	originals []fileKey // the .log and .log.deleted files from base up to next, ascending
	split     bool      // Kafka was dividing one segment among several swaps
}

// recoverUnsizedSwap rolls back a swap that may have been truncated. Without its originals, it reports the doubtful
// offsets as a Loss.
func (l *Log) recoverUnsizedSwap(base int64, exts []string, entries []fs.DirEntry) error {
	end, err := l.swapEnd(base, entries)
	if err != nil {
		return err
	}
	s := unsizedSwap{Log: l, base: base, end: end, next: math.MaxInt64}
	s.findOriginals(entries)
	if s.next == end || s.next == math.MaxInt64 {
		return l.completeSwap(base, exts, entries)
	}
	originals, err := s.restorable()
	if err != nil {
		return err
	}
	if len(originals) > 0 && !s.split {
		if err := s.restore(originals); err != nil {
			return err
		}
		return l.abortSwap(base, exts)
	}
	if err := s.keepAndReport(); err != nil {
		return err
	}
	if entries, err = l.fs.List(l.Dir()); err != nil {
		return err
	}
	return l.completeSwap(base, exts, entries)
}

func (s *unsizedSwap) path(base int64, ext string) string {
	return filepath.Join(s.Dir(), fileName(base, ext))
}

func (s *unsizedSwap) findOriginals(entries []fs.DirEntry) {
	for _, e := range entries {
		offset, ext, _ := parseFileName(e.Name())
		otherSwap := ext == logExt+swapExt && offset != s.base
		s.split = s.split || otherSwap
		switch {
		case offset < s.base || offset >= s.next:
		case (ext == logExt || otherSwap) && offset >= max(s.end, s.base+1):
			s.next = offset
		case ext == logExt || ext == logExt+deletedExt:
			s.originals = append(s.originals, fileKey{offset, ext})
		}
	}
}

// restorable returns the segments that the swap was made from, or nothing if one is missing or in doubt. A file that an
// earlier compaction has deleted must not come back, because the tombstones and markers of its records may be gone.
func (s *unsizedSwap) restorable() (files []fileKey, err error) {
	var ends []int64
	var reached, lastWritten int64
	for _, f := range s.originals {
		if f.base < reached {
			continue // it was merged into the one before
		}
		info, err := s.fs.Stat(s.path(f.base, f.ext))
		if err != nil {
			return nil, err
		}
		// A compacted segment has the time of the newest one that was merged into it.
		written := info.ModTime().UnixMilli()
		if f.ext != logExt && f.base > s.base && written <= lastWritten {
			return nil, nil
		}
		last, _, err := s.readEntryAt(s.path(f.base, f.ext), math.MaxInt64)
		if _, damaged := errors.AsType[*CorruptError](err); damaged {
			return nil, nil
		} else if err != nil {
			return nil, err
		}
		reached, lastWritten = max(last.LastOffset, f.base)+1, written
		files, ends = append(files, f), append(ends, reached)
	}
	if len(files) == 0 || files[0].base != s.base || reached > s.next {
		return nil, nil
	}
	if covered, err := s.liesWithin(files, ends); !covered || err != nil {
		return nil, err
	}
	return files, nil
}

// liesWithin reports whether each batch of the swap is in the range of one of files, which end at ends.
func (s *unsizedSwap) liesWithin(files []fileKey, ends []int64) (bool, error) {
	path := s.path(s.base, logExt+swapExt)
	within := true
	err := surveyFile(s.fs, path, path, false, func(e *Surveyed) error {
		i, _ := slices.BinarySearch(ends, e.LastOffset+1)
		within = within && i < len(files) && files[i].base <= e.BaseOffset
		return nil
	})
	return within, err
}

// restore renames the original segments back, the newest first, so that a crash leaves an earlier state of the swap.
// The offset and time indexes are rebuilt.
func (s *unsizedSwap) restore(originals []fileKey) error {
	for _, f := range slices.Backward(originals) {
		for _, ext := range []string{txnExt, logExt} {
			path := s.path(f.base, ext)
			_, err := s.fs.Stat(path)
			if errors.Is(err, fs.ErrNotExist) && f.ext != logExt {
				err = s.fs.Rename(path+deletedExt, path)
			}
			if err != nil && !errors.Is(err, fs.ErrNotExist) {
				return err
			}
			if err := s.fs.SyncDir(s.Dir()); err != nil {
				return err
			}
		}
	}
	return nil
}

// keepAndReport reports the offsets behind the swap, and sets aside what is left of its originals.
func (s *unsizedSwap) keepAndReport() error {
	if err := s.readLosses(); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	reason := "an interrupted compaction has removed them, or " + fileName(s.base, logExt+swapExt) + " was shortened"
	err := s.ReportLoss(Loss{From: s.end, To: s.next, Reason: reason, file: segmentFile{size: unrecorded}})
	if err != nil {
		return err
	}
	for _, f := range s.originals {
		if err := s.keepOriginal(s.path(f.base, f.ext)); err != nil {
			return err
		}
	}
	return nil
}
