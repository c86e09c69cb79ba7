package groupexplain

import (
	"math"
	"slices"
	"sort"
	"time"

	"gregor/log/skipped"
)

// Two marks of a timeline may be minSpacing apart, or their age divided by resolution. A week then needs about 60.
const (
	minSpacing = 5000 // milliseconds
	resolution = 4
)

// mark is the value that an offset had at a time in Unix milliseconds.
type mark struct{ offset, at int64 }

// timeline is the past of a growing offset, oldest first.
type timeline []mark

// areClose reports whether the time between two marks is negligible beside their age.
func areClose(a, b mark, now int64) bool { return b.at-a.at <= max((now-b.at)/resolution, minSpacing) }

// with adds the present value, and drops the marks that say little. It reuses the memory of t.
func (t timeline) with(now mark) timeline {
	if len(t) > 0 && t[len(t)-1] == now {
		return t
	}
	// The log may have been truncated, or the clock set back.
	t = slices.DeleteFunc(t, func(m mark) bool { return m.offset > now.offset || m.at > now.at })
	t = append(t, now)
	kept := t[:1]
	for i := 1; i < len(t); i++ {
		before := kept[len(kept)-1]
		if i == len(t)-1 || before.offset != t[i+1].offset && !areClose(before, t[i+1], now.at) {
			kept = append(kept, t[i])
		}
	}
	return kept
}

// sincePassing returns how long before its last mark the timeline passed an offset. In doubt, the result is too short.
func (t timeline) sincePassing(offset int64) time.Duration {
	i := sort.Search(len(t), func(i int) bool { return t[i].offset > offset })
	if i == len(t) {
		return 0
	}
	at, now := t[i].at, t[len(t)-1].at
	if i > 0 && areClose(t[i-1], t[i], now) { // otherwise the result would shrink whenever a mark is dropped
		share := float64(t[i].offset-offset) / float64(t[i].offset-t[i-1].offset)
		at -= int64(share * float64(t[i].at-t[i-1].at))
	}
	return time.Duration(now-at) * time.Millisecond
}

// likelyWait is the best guess where sincePassing is cautious. age is that of the record by its timestamp, or nil. The
// producer chooses that, so it counts only if it fits between the marks. A timestamp in the future has the age 0.
func (t timeline) likelyWait(offset int64, age *int64) time.Duration {
	i := sort.Search(len(t), func(i int) bool { return t[i].offset > offset })
	if i == len(t) {
		return 0
	}
	now := t[len(t)-1].at
	wait := now - t[i].at
	switch {
	case age != nil && *age >= max(wait, 1) && (i == 0 || *age <= now-t[i-1].at):
		wait = *age
	case i > 0:
		share := (float64(t[i].offset-offset) - 0.5) / float64(t[i].offset-t[i-1].offset)
		wait += int64(share * float64(t[i].at-t[i-1].at))
	}
	return time.Duration(wait) * time.Millisecond
}

// at returns the value at a time, which it first moves into the span of the timeline.
func (t timeline) at(when int64) mark {
	i := sort.Search(len(t)-1, func(i int) bool { return t[i].at >= when })
	if i == 0 || t[i].at <= when {
		return t[i]
	}
	share := float64(t[i].at-when) / float64(t[i].at-t[i-1].at)
	return mark{t[i].offset - int64(math.Round(share*float64(t[i].offset-t[i-1].offset))), when}
}

// before returns the last mark that is at least the given time old, or else the first.
func (t timeline) before(d time.Duration) mark {
	limit := t[len(t)-1].at - d.Milliseconds()
	i := sort.Search(len(t), func(i int) bool { return t[i].at > limit })
	return t[max(i-1, 0)]
}

// rate returns the records per second between two marks, or nil if they are too close for that.
func rate(from, to mark, skips skipped.Ranges) *float64 {
	span := time.Duration(to.at-from.at) * time.Millisecond
	if span < minRateSpan {
		return nil
	}
	return new(float64(skips.Count(from.offset, to.offset)) / span.Seconds())
}
