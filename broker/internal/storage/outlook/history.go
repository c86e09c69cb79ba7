package outlook

import (
	"cmp"
	"slices"

	"gregor/log"
)

// Times are in seconds and sizes in bytes, both as floating-point numbers, so that "never" is infinity.
const (
	minute = 60.0
	hour   = 60 * minute
	day    = 24 * hour
	week   = 7 * day
	year   = 365 * day
)

const (
	// longestWindow is how far a history reaches back.
	longestWindow = 3 * day
	// detail is the ratio between the age of two points and the distance up to which the one between them is dropped.
	detail = 5
)

// history is how much something has grown. Its time passes only while it is measured, and old points are fewer.
type history struct {
	points []point // the oldest first; the origin is implied until the first one is dropped
	latest point
	// first and last are the ends of the first and the last interval with growth. They are 0 if there was none.
	first, last float64
	longestGap  float64 // between two intervals with growth
}

type point struct{ at, bytes float64 }

// add records an interval.
func (h *history) add(seconds, bytes float64) {
	isFlat := bytes == 0 && h.lastPoint().bytes == h.latest.bytes
	if !isFlat {
		h.points = append(h.points, h.latest)
	}
	h.latest = point{h.latest.at + seconds, h.latest.bytes + bytes}
	if bytes > 0 {
		if h.first == 0 {
			h.first = h.latest.at
		} else {
			h.longestGap = max(h.longestGap, h.latest.at-h.last)
		}
		h.last = h.latest.at
	}
	h.thin()
}

func (h *history) lastPoint() point {
	if len(h.points) == 0 {
		return point{}
	}
	return h.points[len(h.points)-1]
}

func (h *history) thin() {
	if len(h.points) < 3 {
		return
	}
	kept := h.points[:1]
	for i := 1; i < len(h.points)-1; i++ {
		before, p, after := &kept[len(kept)-1], h.points[i], h.points[i+1]
		switch {
		case h.latest.at-p.at > longestWindow:
			*before = p
		case after.at-before.at > (h.latest.at-after.at)/detail:
			kept = append(kept, p)
		}
	}
	h.points = append(kept, h.lastPoint())
}

// bytesAt interpolates the growth up to a time.
func (h *history) bytesAt(at float64) float64 {
	i, _ := slices.BinarySearchFunc(h.points, at, func(p point, at float64) int { return cmp.Compare(p.at, at) })
	before, after := point{}, h.latest
	if i > 0 {
		before = h.points[i-1]
	}
	if i < len(h.points) {
		after = h.points[i]
	}
	if after.at == before.at {
		return after.bytes
	}
	return before.bytes + (after.bytes-before.bytes)*(at-before.at)/(after.at-before.at)
}

// rateIn returns the rate in one of the parts of a length that end now. The latest is part 0.
func (h *history) rateIn(part int, length float64) float64 {
	end := h.latest.at - float64(part)*length
	return (h.bytesAt(end) - h.bytesAt(end-length)) / length
}

// quiet returns the time since the last growth.
func (h *history) quiet() float64 { return h.latest.at - h.last }

// isActive reports whether the growth goes on. It has ended once a pause is clearly longer than any before it.
func (h *history) isActive() bool { return h.first > 0 && h.quiet() <= max(2*h.longestGap, minute) }

// position is the end of a log. The difference of two is what was appended, whatever has been deleted meanwhile.
type position struct {
	offset      int64
	base, bytes int64 // of the active segment
}

func positionOf(l *log.Log) position {
	end := l.EndOffset()
	active := l.SegmentAt(end)
	return position{offset: end, base: active.Base(), bytes: active.Size()}
}

// appendedSince returns the bytes that l has got between two of its positions.
func (p position) appendedSince(old position, l *log.Log) float64 {
	switch {
	case p.offset <= old.offset:
		return 0
	case p.base == old.base:
		return float64(max(p.bytes-old.bytes, 0))
	}
	_, below := l.SizeBelow(p.base)
	oldest := l.SegmentAt(old.base).Base()
	if oldest <= old.base {
		_, belowOld := l.SizeBelow(old.base)
		return float64(max(below+p.bytes-belowOld-old.bytes, 0))
	}
	// Some of the new records are gone already. They are taken to be as large as those that are left.
	return float64(below+p.bytes) * float64(p.offset-old.offset) / float64(max(p.offset-oldest, 1))
}
