package log

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"

	"gregor/log/batch"
	"gregor/log/vfs"
)

// checkContents compares the files with Options.Contents, reports missing records as Losses, and prepares the remaining
// files for loading. It reads no segment unless something is wrong.
func (r *recovery) checkContents(logStart int64) error {
	if r.contents == "" {
		return r.checkFirstSegment(logStart)
	}
	c, err := decodeContents(r.contents)
	if err != nil {
		return err
	}
	r.recoveryPoint, r.visible = max(r.recoveryPoint, c.end), max(r.visible, c.end)
	if err := r.checkSegments(&c); err != nil {
		return err
	}
	if len(r.inv.bases) == 0 {
		if err := r.replaceLastSegment(&c); err != nil {
			return err
		}
	}
	if r.storedEpochs != nil && r.storedEpochs.between(c.start, c.end).checksum() != c.epochs {
		r.logger.Warn("leader epoch checkpoint is not the one that was written, the batches are read instead",
			"file", filepath.Join(r.Dir(), epochFile))
		r.storedEpochs = nil
	}
	if r.storedEpochs == nil && c.start < c.end {
		r.fastBoot = false // a fast boot would go on without epochs
	}
	return r.checkTierMark(c.tier)
}

// checkFirstSegment reports missing oldest segments of a replica without Options.Contents, so that it does not impose a
// higher log start on the others. After a clean stop the true start is known: every release of gregor checkpoints it,
// and Kafka drops the leader epochs below it.
func (r *recovery) checkFirstSegment(logStart int64) error {
	if !r.replicated || !r.cleanStop || r.keepGaps || r.isTiered() || len(r.storedEpochs) == 0 || len(r.inv.bases) == 0 {
		return nil
	}
	if start := max(logStart, r.storedEpochs[0].Start); start < r.inv.bases[0] {
		return r.ReportLoss(Loss{From: start, To: r.inv.bases[0], Reason: "the oldest segments are gone"})
	}
	return nil
}

func (r *recovery) checkSegments(c *contents) error {
	var losses []Loss
	var shortened []int64
	for i, want := range c.segments {
		size, err := r.fileSize(want.base)
		if err != nil {
			return err
		}
		if size == want.size || want.size == 0 && size > 0 {
			continue
		}
		var found []Loss
		switch last := i == len(c.segments)-1 && want.next >= c.end; {
		case size < want.size:
			found, err = r.lossesOfShortSegment(want, size, c.start, last)
		case want.size == fillerSize && want.next == want.base+1: // a lost segment of one record is back
			r.removeSnapshotsFrom(want.next)
		case want.next < c.end || r.hasSegment(want.next):
			found, err = r.lossesOfLargerSegment(want, size)
		}
		if err != nil {
			return err
		}
		if len(found) > 0 && size > 0 && size < want.size {
			shortened = append(shortened, want.base)
		}
		losses = append(losses, found...)
	}
	if err := r.ReportLoss(losses...); err != nil {
		return err
	}
	for _, base := range shortened {
		if err := r.cutPartialBatch(base); err != nil {
			return err
		}
	}
	return nil
}

// lossesOfShortSegment returns the offsets that a missing or shortened segment lacks. The last segment may have grown
// since Contents recorded it.
func (r *recovery) lossesOfShortSegment(want segmentSpan, size, start int64, last bool) ([]Loss, error) {
	name := fileName(want.base, logExt)
	m := Loss{From: max(want.base, start), To: want.next, Reason: name + " is gone", file: want.segmentFile}
	if size >= 0 {
		m.Reason = fmt.Sprintf("%s has %d of its %d bytes", name, size, want.size)
	}
	if !last && want.size == 0 {
		return nil, nil // compaction had left nothing in it
	}
	if above, _ := slices.BinarySearch(r.inv.bases, want.next); last && above < len(r.inv.bases) {
		m.To = r.inv.bases[above]
	}
	return r.uncovered(m)
}

// lossesOfLargerSegment examines a sealed segment that is larger than recorded. In a compacted log, it is a copy from
// before a compaction: it lacks the segments that were merged into it, and may have records whose tombstones are gone.
func (r *recovery) lossesOfLargerSegment(want segmentSpan, size int64) ([]Loss, error) {
	m := Loss{From: want.base, To: want.next, file: want.segmentFile,
		Reason: fmt.Sprintf("%s has %d bytes instead of %d", fileName(want.base, logExt), size, want.size)}
	parts, err := r.uncovered(m)
	if err != nil || len(parts) > 0 || !r.cfg.Load().Compacted {
		return parts, err
	}
	m.To = UnknownEnd
	return []Loss{m}, nil
}

// cutPartialBatch sets aside the bytes after the last complete batch of a segment, because no reader can pass them.
func (r *recovery) cutPartialBatch(base int64) error {
	end, err := r.fileEnd(base)
	if err != nil {
		return err
	}
	file, err := r.fs.Open(filepath.Join(r.Dir(), fileName(base, logExt)))
	if err != nil {
		return err
	}
	defer file.Close()
	size, err := file.Size()
	if err != nil || size == end.pos {
		return err
	}
	r.end = end.offset
	if err := r.keepDamaged(io.NewSectionReader(file, end.pos, size-end.pos)); err != nil {
		return err
	}
	delete(r.sizes, base)
	return errors.Join(file.Truncate(end.pos), file.Sync())
}

// replaceLastSegment gives a log that has lost all its segments an empty one, for the commit log to continue.
func (r *recovery) replaceLastSegment(c *contents) error {
	base := c.end
	if n := len(c.segments); n > 0 {
		base = c.segments[n-1].base
	}
	if err := writeFile(r.fs, filepath.Join(r.Dir(), fileName(base, logExt)), nil); err != nil {
		return err
	}
	r.inv.bases = []int64{base}
	return r.fs.SyncDir(r.Dir())
}

// checkTierMark writes the mark again if it is lost or wrong. The log start would rise otherwise, and the remote
// segments below it would be deleted.
func (r *recovery) checkTierMark(want *tierMark) error {
	found, first := r.tierMark.Load(), r.inv.bases[0]
	if want == nil || found == nil && want.start >= first {
		return nil
	}
	if found != nil && found.start <= want.start && bytes.Equal(found.open.encode(), want.open.encode()) &&
		slices.Equal(found.epochs.between(want.start, first), want.epochs.between(want.start, first)) {
		return nil
	}
	r.logger.Info("writing the mark of a tiered log again", "dir", r.Dir())
	r.tierMark.Store(want)
	return want.write(r.fs, r.Dir())
}

// checkHoles reports gaps between the segments of a replica without Options.Contents, unless the log may have been
// compacted. It reads the end of every segment, but only at the first start after an upgrade.
func (r *recovery) checkHoles() error {
	compacted := r.cfg.Load().Compacted || r.cleanBelow.Load() > 0 || r.NeedsRebuild()
	if r.contents != "" || !r.replicated || r.fastBoot || r.keepGaps || compacted {
		return nil
	}
	var holes []Loss
	for i, next := range r.list[1:] {
		s := r.list[i]
		end, err := s.cutPoint(next.base)
		if err != nil || end.pos < s.size.Load() {
			continue // damage is left to scrubbing
		}
		if from := max(end.offset, r.StartOffset()); from < next.base && next.base-end.offset < wideGap {
			reason := s.name(logExt) + " was shortened or once compacted, or the segment after it is gone"
			holes = append(holes, Loss{From: from, To: next.base, Reason: reason, file: segmentFile{size: unrecorded}})
		}
	}
	if len(holes) == 0 || r.skipsOffsets() {
		return nil
	}
	return r.ReportLoss(holes...)
}

// skipsOffsets reports whether a segment has a gap inside. Compaction, mirrors and restores leave those, and a removed
// or shortened file does not.
func (r *recovery) skipsOffsets() (skips bool) {
	var next int64
	// A batch that cannot be read is left to scrubbing.
	_ = r.entries(r.list[0].base, func(scan *scanner, _ vfs.File) (bool, error) {
		e := &scan.entry
		if scan.at == 0 {
			next = r.list[max(r.list.find(e.BaseOffset), 0)].base
		}
		header, err := scan.header()
		if err != nil {
			return false, err
		}
		if h, err := batch.ReadHeader(header); err == nil && (e.BaseOffset > next || h.Count <= h.LastDelta) {
			skips = true
			return false, io.EOF // also ends the walk over the segments
		}
		next = e.LastOffset + 1
		return true, nil
	})
	return skips
}
