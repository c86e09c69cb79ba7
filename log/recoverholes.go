package log

import (
	"io"

	"gregor/log/batch"
	"gregor/log/vfs"
)

// checkHoles looks for gaps between the loaded segments of a replica without Options.Contents, unless it shows signs of
// compaction. It reads the end of each, which only the first start after an upgrade pays for.
func (r *recovery) checkHoles() error {
	compacted := r.cfg.Load().Compacted || r.cleanBelow.Load() > 0 || r.NeedsRebuild()
	if r.contents != "" || !r.replicated || r.fast || r.keepGaps || compacted {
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
