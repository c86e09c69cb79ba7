package log

import (
	"io"
	"slices"

	"gregor/log/batch"
)

// cutTail cuts what is not a whole valid entry off the end of s. That goes for padding too: after a power cut there may
// be records beyond the first hole in it, which later appends must not link up with.
func (r *recovery) cutTail(s *segment, damage error) error {
	keep := s.size.Load()
	size, err := s.data.file.Size()
	if err != nil {
		return err
	}
	if !isPadding(s.data.file, keep, size) {
		r.logger.Warn("cutting a torn tail off the log", "file", s.path(logExt), "position", keep, "bytes", size-keep,
			"offset", r.end, "reason", damage)
	}
	r.cut = true
	if err := r.cutIndexes(s); err != nil {
		return err
	}
	if err := s.data.file.Truncate(keep); err != nil {
		return err
	}
	return s.data.file.Sync()
}

// cutIndexes makes the index files of s hold what was kept of them, before the log is cut, for the reason of
// segment.cutIndexes.
func (r *recovery) cutIndexes(s *segment) error {
	for _, x := range []*sparse{&s.offsets, &s.times} {
		if _, ok := r.inv.files[fileKey{s.base, x.ext}]; !ok {
			continue
		}
		if err := x.cut(x.entries()); err != nil {
			return err
		}
	}
	return nil
}

// maxPadding bounds the zeros that releases up to format 4 wrote ahead of the records of an active segment.
const maxPadding = 288 << 10

// isPadding reports whether the bytes of a segment from pos to size, its end, look like those zeros.
func isPadding(file io.ReaderAt, pos, size int64) bool {
	if pos < 0 || size-pos > maxPadding || size%writebackAlign != 0 { // a kill can end a write at any page
		return false
	}
	b := make([]byte, size-pos)
	n, _ := file.ReadAt(b, pos)
	return n == len(b) && !slices.ContainsFunc(b, func(c byte) bool { return c != 0 })
}

// endsInPadding reports whether the newest segment may have padding. A failure to tell is left to the reading of it.
func (r *recovery) endsInPadding() bool {
	file, err := r.openRead(fileName(slices.Max(r.inv.bases), logExt))
	if err != nil {
		return false
	}
	defer file.Close()
	size, err := file.Size()
	return err == nil && isPadding(file, size-batch.OverheadSize, size)
}

// SurveySize returns the size of a partition's newest segment without the zeros that a running or killed broker of an
// older release may have written ahead of its records. size is that of the file. Damage is left for SurveySegment to
// find.
func SurveySize(file io.ReaderAt, size int64) int64 {
	if !isPadding(file, size-1, size) {
		return size
	}
	// Records may end in zeros, so only their headers tell where the padding begins. A running broker may move that
	// point.
	for from := int64(0); ; {
		end, _ := SurveySegment(file, "", from, size, false, func(int64, batch.Entry) error { return nil })
		switch {
		case isPadding(file, end, size):
			return end
		case end == from:
			return size
		}
		from = end
	}
}
