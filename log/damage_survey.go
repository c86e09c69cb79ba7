package log

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"slices"

	"gregor/log/batch"
	"gregor/log/vfs"
)

// A survey reads this many bytes at once: more if it verifies checksums, and fewer if it needs only headers.
const (
	surveyChunk       = 1 << 20
	surveyHeaderChunk = 16 << 10
)

// ErrStop ends a SurveySegment early, without an error.
var ErrStop = errors.New("enough was seen")

// Surveyed is the entry that a survey has reached. It and its bytes are valid only during its visit.
type Surveyed struct {
	batch.Entry
	Pos int64

	scan  scanner
	spare []byte // for what the scanner's buffer does not hold
}

// Bytes returns the first n bytes of the entry. It reads the file only if the survey does not have them any more.
func (e *Surveyed) Bytes(n int) ([]byte, error) {
	if at := e.Pos - e.scan.from; at >= 0 && at+int64(n) <= int64(e.scan.have) {
		return e.scan.buf[at:][:n:n], nil
	}
	e.spare = slices.Grow(e.spare[:0], n)[:n]
	if got, err := e.scan.file.ReadAt(e.spare, e.Pos); got < n {
		return nil, noEOF(err)
	}
	return e.spare, nil
}

// SurveySegment calls visit with each entry of a segment's file between pos and size, and checks the checksums if
// verify is set. It changes nothing, and returns the position after the last complete entry. If the entry there is
// damaged or incomplete, the error is a *CorruptError. Other errors come from visit or from the disk.
func SurveySegment(file io.ReaderAt, name string, pos, size int64, verify bool, visit func(*Surveyed) error) (int64, error) {
	chunk := int64(surveyHeaderChunk)
	if verify {
		chunk = surveyChunk
	}
	buf := make([]byte, min(chunk, max(size-pos, batch.HeaderSize)))
	current := &Surveyed{scan: scanner{file: file, pos: pos, end: size, verify: verify, buf: buf}}
	s := &current.scan
	for {
		err := s.next()
		var disk *readError
		switch {
		case err == io.EOF:
			return s.pos, nil
		case errors.As(err, &disk):
			return s.pos, fmt.Errorf("reading %s at %d: %w", name, s.pos, err)
		case err != nil:
			return s.pos, &CorruptError{File: name, Pos: s.pos, Err: err}
		}
		current.Entry, current.Pos = s.entry, s.at
		switch err := visit(current); {
		case errors.Is(err, ErrStop):
			return s.pos, nil
		case err != nil:
			return s.at, err
		}
	}
}

// surveyFile is SurveySegment for the whole file at path. Errors call the file name.
func surveyFile(fsys vfs.FS, path, name string, verify bool, visit func(*Surveyed) error) error {
	file, err := fsys.OpenRead(path)
	if err != nil {
		return err
	}
	defer file.Close()
	size, err := file.Size()
	if err != nil {
		return err
	}
	_, err = SurveySegment(file, name, 0, size, verify, visit)
	return err
}

// SurveySize returns the size of a partition's newest segment without the zeros that a running or killed broker of an
// older release may have written ahead of its records. size is the file's size. It does not look for damage.
func SurveySize(file io.ReaderAt, size int64) int64 {
	if !isPadding(file, size-1, size) {
		return size
	}
	// Records may end in zeros, so only their headers show where the padding begins. A running broker may append more.
	for from := int64(0); ; {
		end, _ := SurveySegment(file, "", from, size, false, func(*Surveyed) error { return nil })
		switch {
		case isPadding(file, end, size):
			return end
		case end == from:
			return size
		}
		from = end
	}
}

// surveyBases returns the base offsets of the segments in dir, in ascending order.
func surveyBases(fsys vfs.FS, dir string) (bases []int64, err error) {
	entries, err := fsys.List(dir)
	for _, e := range entries {
		if base, ext, ok := parseFileName(e.Name()); ok && ext == logExt {
			bases = append(bases, base)
		}
	}
	return bases, err
}

// SurveyEpochs reads the leader-epoch-checkpoint in a log's directory. It returns nil if there is none.
func SurveyEpochs(fsys vfs.FS, dir string) ([]EpochStart, error) {
	b, err := vfs.ReadFile(fsys, filepath.Join(dir, epochFile), maxEpochFile)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return decodeEpochs(b)
}

// SurveyTier returns the offsets [start, next) that a log tiered by gregor has only in the remote store, and their
// leader epochs. The checkpoint may have a higher log start. For any other log, the range is empty.
func SurveyTier(fsys vfs.FS, dir string) (start, next int64, epochs []EpochStart, _ error) {
	path := filepath.Join(dir, TierDir, tierMarkFile)
	b, err := vfs.ReadFile(fsys, path, maxEpochFile)
	if errors.Is(err, fs.ErrNotExist) {
		return 0, 0, nil, nil
	}
	if err != nil {
		return 0, 0, nil, err
	}
	mark, err := decodeTierMark(b)
	if err != nil {
		return 0, 0, nil, fmt.Errorf("%s: %w; start gregor and stop it, to have the file written again", path, err)
	}
	bases, err := surveyBases(fsys, dir)
	if len(bases) > 0 {
		return mark.start, bases[0], mark.epochs, nil
	}
	return 0, 0, nil, cmp.Or(err, fmt.Errorf("%s has no segment; start gregor and stop it", dir))
}
