package log

import (
	"slices"
	"sort"

	"gregor/log/batch"
)

// seekPointInterval is the distance in bytes between seek points where there is no damage.
const seekPointInterval = 64 << 10

// seekPoints are intact batches that Scrub has found in a damaged segment, among them the first after each damage.
// Reads start from these, because no walk passes a damaged header, not even the one that rebuilds the indexes.
type seekPoints []place

// floor returns the last point at or before offset, or the zero place. p may be nil.
func (p *seekPoints) floor(offset int64) place {
	if p == nil {
		return place{}
	}
	above := sort.Search(len(*p), func(i int) bool { return (*p)[i].offset > offset })
	if above == 0 {
		return place{}
	}
	return (*p)[above-1]
}

func (c *segmentCheck) addSeekPoint(b *checked) {
	if c.last.Size == 0 || b.pos-c.points[len(c.points)-1].pos >= seekPointInterval {
		c.points = append(c.points, place{pos: b.pos, size: b.Size, offset: b.BaseOffset})
	}
}

// publishSeekPoints lets reads go around the damage that the check has found, if any.
func (c *segmentCheck) publishSeekPoints() {
	if len(c.found) == 0 {
		c.segment.seekPoints.Store(nil)
		return
	}
	points := slices.DeleteFunc(c.points, func(p place) bool { // a wrong offset shows only in the next batch
		return slices.ContainsFunc(c.found, func(d Damage) bool { return d.Pos <= p.pos && p.pos < d.End })
	})
	c.segment.seekPoints.Store(&points)
	c.segment.lastSeek.set(0, place{})
}

// markBadHeaders sets Damage.BadHeader.
func (c *segmentCheck) markBadHeaders() {
	if c.scan.file == nil {
		return
	}
	for i := range c.found {
		d := &c.found[i]
		scan := scanner{file: c.scan.file, pos: d.Pos, end: d.End, buf: make([]byte, batch.EntryHeaderSize)}
		for floor := d.First; scan.pos < d.End && !d.BadHeader; floor = scan.entry.LastOffset + 1 {
			d.BadHeader = scan.next() != nil || checkPlace(&scan.entry, floor, d.Next) != nil
		}
	}
}
