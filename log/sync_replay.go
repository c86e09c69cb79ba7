package log

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"sort"

	"gregor/internal/files/osfile"
	"gregor/log/internal/commitlog"
)

// A replay of the commit log appends where a segment's valid batches end, and never changes one of them. It can
// therefore be repeated, and does no harm if another broker has used the directory since the crash.

// readCommitLog finds the appends that the segments may have lost. If there are any, or the commit log is damaged, it
// clears cleanStop, headersOnly and fastBoot. The caller closes r.redo.
func (r *recovery) readCommitLog(p *commitlog.Partition) (err error) {
	if r.redo = new(commitlog.Replay); p == nil {
		return nil
	}
	redo, err := p.Replay()
	if err != nil {
		return err
	}
	r.redo, r.shared = redo, p
	redo.Entries = slices.DeleteFunc(redo.Entries, func(e commitlog.Entry) bool { return e.End <= r.recoveryPoint })
	r.findProvenEnd()
	if len(redo.Entries) > 0 || redo.Missing != nil {
		r.cleanStop, r.headersOnly, r.fastBoot = false, false, false
	}
	return nil
}

// replayCommitLog writes the logged appends into s, which has been read up to its last valid batch, and reports whether
// s has grown. It also rewrites the bytes that s has: after a failed writeback, they may exist only in the page cache,
// where no sync would write them.
func (r *recovery) replayCommitLog(s *segment) (extended bool, err error) {
	valid := s.size.Load()
	end := valid
	var stored []byte
	for i := range r.redo.Entries {
		e := &r.redo.Entries[i]
		if e.Segment != s.base {
			continue
		}
		if e.Position > end { // it came after a large append that was lost, so it was not acknowledged
			break
		}
		b, err := r.redo.Bytes(e)
		if err != nil {
			return false, err
		}
		present := int(min(end-e.Position, int64(len(b))))
		stored = slices.Grow(stored[:0], present)[:present]
		if n, err := s.data.file.ReadAt(stored, e.Position); n < present {
			return false, fmt.Errorf("reading %s: %w", s.path(logExt), noEOF(err))
		}
		if !bytes.Equal(stored, b[:present]) {
			r.logger.Warn("the segment has other records than the commit log and is kept as it is; another broker "+
				"has written to it since the crash, or it was replaced", "file", s.path(logExt), "position", e.Position)
			break
		}
		// If the segment already has all the bytes, a full disk must not keep the log from opening.
		if n, err := s.data.file.WriteAt(b, e.Position); n < len(b) && (present < len(b) || !osfile.NoSpace(err)) {
			return false, fmt.Errorf("replaying the commit log into %s: %w", s.path(logExt), cmp.Or(err, io.ErrShortWrite))
		}
		end = max(end, e.Position+int64(len(b)))
		r.redone++
	}
	if end > valid {
		r.logger.Info("records are restored from the commit log", "file", s.path(logExt), "position", valid, "bytes", end-valid)
	}
	return end > valid, nil
}

// recreateSegments creates an empty file for each missing segment whose durable records are in the commit log.
func (r *recovery) recreateSegments() error {
	for _, e := range r.redo.Entries {
		i, found := slices.BinarySearch(r.inv.bases, e.Segment)
		mayBeExpired := i == 0 && len(r.inv.bases) > 0
		if found || mayBeExpired || e.Segment < r.visible || e.End > r.provenEnd {
			continue
		}
		if err := writeFile(r.fs, filepath.Join(r.Dir(), fileName(e.Segment, logExt)), nil); err != nil {
			return err
		}
		r.inv.bases = slices.Insert(r.inv.bases, i, e.Segment)
	}
	return nil
}

// replayBehindDamage writes the appends that lie beyond the valid batches, so that nextIntact finds them. The damage
// hides whether they continued the log, so they count as acknowledged.
func (t *segmentTail) replayBehindDamage() error {
	for i, e := range t.redo.Entries {
		if e.Segment != t.segment.base || e.Position <= t.start || e.Size == 0 {
			continue
		}
		b, err := t.redo.Bytes(&t.redo.Entries[i])
		if err != nil {
			return err
		}
		if _, err := t.segment.data.file.WriteAt(b, e.Position); err != nil {
			return fmt.Errorf("replaying the commit log into %s: %w", t.segment.path(logExt), err)
		}
		t.provenEnd = max(t.provenEnd, e.End)
		t.scan.end, t.scan.have = max(t.scan.end, e.Position+int64(e.Size)), 0
	}
	return nil
}

// loggedAt returns the bytes of s from pos to the end of their append, if the commit log has them.
func (r *recovery) loggedAt(s *segment, pos int64) []byte {
	if r.redo == nil {
		return nil
	}
	entries := r.redo.Entries
	i := sort.Search(len(entries), func(i int) bool {
		e := &entries[i]
		return e.Segment > s.base || e.Segment == s.base && e.Position+int64(e.Size) > pos
	})
	if i == len(entries) || entries[i].Segment != s.base || entries[i].Position > pos {
		return nil
	}
	b, err := r.redo.Bytes(&entries[i])
	if err != nil {
		return nil // the replay fails for the same reason
	}
	return b[pos-entries[i].Position:]
}

// joinCommitLog attaches the opened log to the commit log. Other records will get the offsets of an entry that was not
// replayed, so such entries must be void before the first append.
func (r *recovery) joinCommitLog(p *commitlog.Partition) {
	if p == nil {
		return
	}
	r.attach(p)
	if end := r.Log.end.load(); end.offset == r.recoveryPoint && r.syncPoint.Offset == 0 {
		r.advanceSyncPoint(end) // an idle log would never get one
	}
	if r.redo.Incomplete || r.redone < len(r.redo.Entries) || r.end < r.redo.End {
		p.MarkStale()
	}
}
