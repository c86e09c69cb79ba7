package log

import "slices"

// SegmentID identifies the contents of a segment for as long as the log is open, and can be compared. Appends keep it.
// Whatever changes bytes that have been written gives the segment another: compaction, truncation and a move.
type SegmentID struct{ segment *segment }

// Base returns the offset that names the segment.
func (id SegmentID) Base() int64 { return id.segment.base }

// Size returns the bytes of its batches.
func (id SegmentID) Size() int64 { return id.segment.size.Load() }

// SegmentIDs returns the segments, the oldest first. The last is the active one.
func (l *Log) SegmentIDs() []SegmentID {
	list := *l.list.Load()
	ids := make([]SegmentID, len(list))
	for i, s := range list {
		ids[i] = SegmentID{s}
	}
	return ids
}

// SegmentAt returns the last segment whose base is not above offset, or else the first.
func (l *Log) SegmentAt(offset int64) SegmentID {
	list := *l.list.Load()
	return SegmentID{list[max(list.find(offset), 0)]}
}

// Segment returns the segment that the slice is part of.
func (s *Slice) Segment() SegmentID { return SegmentID{s.seg} }

// FoundAtOpen reports whether Open has seen a file that is named like a segment, with an extension that the log itself
// does not use. It spares the owner of such files from listing every directory again.
func (l *Log) FoundAtOpen(ext string) bool { return slices.Contains(l.otherExts, ext) }

// maxOtherExts bounds what stray files can make a log remember.
const maxOtherExts = 64

func (l *Log) noteOtherExt(ext string) {
	if len(l.otherExts) < maxOtherExts && !l.FoundAtOpen(ext) {
		l.otherExts = append(l.otherExts, ext)
	}
}
