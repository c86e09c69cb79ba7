package log

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"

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

// SurveySegment calls visit with each entry of a segment's file between pos and size, and checks the checksums if
// verify is set. It changes nothing, and returns the position after the last complete entry. If the entry there is
// damaged or incomplete, the error is a *CorruptError. Other errors come from visit or from the disk.
func SurveySegment(file io.ReaderAt, name string, pos, size int64, verify bool, visit func(pos int64, e batch.Entry) error) (int64, error) {
	chunk := int64(surveyHeaderChunk)
	if verify {
		chunk = surveyChunk
	}
	s := scanner{file: file, pos: pos, end: size, verify: verify, buf: make([]byte, min(chunk, max(size-pos, batch.HeaderSize)))}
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
		switch err := visit(s.at, s.entry); {
		case errors.Is(err, ErrStop):
			return s.pos, nil
		case err != nil:
			return s.at, err
		}
	}
}

// surveyFile is SurveySegment for the whole file at path. Errors call the file name.
func surveyFile(fsys vfs.FS, path, name string, verify bool, visit func(vfs.File, int64, batch.Entry) error) error {
	file, err := fsys.OpenRead(path)
	if err != nil {
		return err
	}
	defer file.Close()
	size, err := file.Size()
	if err != nil {
		return err
	}
	_, err = SurveySegment(file, name, 0, size, verify, func(at int64, e batch.Entry) error {
		return visit(file, at, e)
	})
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
