package log

import (
	"cmp"
	"io"
	"math"
	"slices"

	"gregor/internal/syserr"
	"gregor/log/batch"
)

// tornExt names the copy of a tail that looks like a torn write. A power cut can take the sync point that would have
// shown it to be damage.
const tornExt = ".torn"

// cutTail cuts what is not a whole valid entry off the end of s. That goes for padding too: after a power cut there may
// be records beyond the first hole in it, which later appends must not link up with.
func (r *recovery) cutTail(s *segment, damage error) error {
	t, err := r.openTail(s)
	if err != nil {
		return err
	}
	if !isPadding(s.data.file, t.start, t.scan.end) {
		name, err := t.keep()
		if err != nil {
			return err
		}
		r.logger.Warn("cutting a torn tail off the log; that is normal after a crash, but damage to the last second of "+
			"writes before a power cut looks the same", "file", s.path(logExt), "position", t.start,
			"bytes", t.scan.end-t.start, "offset", r.end, "reason", damage, "copy", cmp.Or(name, "none"))
	}
	return r.cutSegment(s)
}

// keep copies a torn tail to a file, unless it is only zeros. A full disk is an error only if it has intact batches.
func (t *segmentTail) keep() (name string, err error) {
	_, hasBatches := t.nextIntact(math.MaxInt64)
	if _, ok := t.batchAt(t.start, true); ok {
		hasBatches = true
	}
	if !hasBatches && t.isBlank() || t.err != nil {
		return "", t.err
	}
	t.pruneSaved(tornExt)
	name = t.savedName(t.end, tornExt)
	if err = t.copyAside(name, t.section(t.start, t.scan.end)); syserr.NoSpace(err) && !hasBatches {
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

// cutSegment durably ends the file of s after its last valid batch.
func (r *recovery) cutSegment(s *segment) error {
	r.cut = true
	if err := r.cutIndexes(s); err != nil {
		return err
	}
	if err := s.data.file.Truncate(s.size.Load()); err != nil {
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
	return n == len(b) && isZeros(b)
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
