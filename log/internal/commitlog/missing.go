package commitlog

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"gregor/log/internal/syncpoint"
	"gregor/log/vfs"
)

var errMissing = errors.New("the file is missing")

// Recover is Read for a start. It compares the file with its recorded state, and returns what is left of one that is
// damaged, outdated or missing, with Contents.Missing set. A failure to read proves nothing, and stays an error.
func Recover(fsys vfs.FS, dir string, recorded syncpoint.CommitLog) (*Contents, error) {
	c, err := read(fsys, dir, readOptions{recorded: recorded})
	switch {
	case err != nil:
		return nil, err
	case c.Missing != nil:
		return read(fsys, dir, readOptions{recorded: recorded, segments: fsys})
	case c.Path == "" && recorded.InUse:
		c.Path, c.damaged = filepath.Join(dir, FileName), true
		c.Missing = &MissingFrames{path: c.Path, cause: errMissing}
	}
	return c, nil
}

// MissingFrames says that a commit log lacks frames that were durable.
type MissingFrames struct {
	path  string
	cause error
	// before is a sequence number from which on no frame is missing, or 0 if there is none.
	before uint64
	// suspects describes the partitions that may be affected. It is a hint, since damaged frames have given the names.
	suspects string
}

// Error is for a caller that cannot go on without the frames.
func (e *MissingFrames) Error() string {
	suspects := cmp.Or(e.suspects, "any partition in that directory")
	return fmt.Sprintf("%v: %s: %v; the last acknowledged records of %s may be missing. Start the broker, which copies "+
		"them from other replicas or reports the offsets. To go on without a start, run gregor repair with its "+
		"--data-dir or --config", ErrDamaged, e.path, e.cause, suspects)
}

// Unwrap returns ErrDamaged.
func (e *MissingFrames) Unwrap() error { return ErrDamaged }

// Reason says what is wrong, without advice.
func (e *MissingFrames) Reason() string { return fmt.Sprintf("%s: %v", FileName, e.cause) }

// HidesEnd reports whether a partition may have had appends after the given entries.
func (e *MissingFrames) HidesEnd(entries []Entry) bool {
	return e.before == 0 || len(entries) == 0 || entries[len(entries)-1].sequence < e.before
}

// Suspect says that the partition was in the directory before this start. If the commit log has lost frames, Replay
// tells that to its log, and the evidence stays until the log has been opened and synced.
func (p *Partition) Suspect() {
	l := p.log
	l.mu.Lock()
	defer l.mu.Unlock()
	if p.missing = l.missing; p.missing != nil && !p.unsynced() {
		p.first, p.inherited = l.tail, []Entry{}
		l.present[p] = struct{}{}
	}
}

// inSegments reports whether the damaged frame at the start of b gets its checksum back when its appends are taken from
// their segments. That proves that the segments have them all, as they do after a kill.
func (r *reader) inSegments(b []byte) bool {
	b = slices.Clone(b)
	_, rest, _, _ := openFrame(b, r.id)
	for len(rest) > 0 {
		e, after, ok := cutEntry(rest)
		if !ok || e.kind == kindAppend && !r.fillFromSegment(&e) {
			return false
		}
		rest = after
	}
	_, _, _, intact := openFrame(b, r.id)
	return intact
}

func (r *reader) fillFromSegment(e *entry) bool {
	name := filepath.Join(string(e.name), fmt.Sprintf("%020d.log", e.at.Segment))
	if !filepath.IsLocal(name) {
		return false
	}
	file, err := r.segments.OpenRead(filepath.Join(filepath.Dir(r.Path), name))
	if err != nil {
		return false
	}
	defer file.Close()
	n, _ := file.ReadAt(e.data, e.at.Position)
	return n == len(e.data)
}
