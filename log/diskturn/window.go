package diskturn

import "time"

const (
	// resizeInterval is the least time between two steps of the window.
	resizeInterval = 100 * time.Millisecond
	// While the writes are only slightly late, the window shrinks by steps, which keeps the disk busy.
	slightlyLate = 2 * time.Millisecond

	// Beside bulk work, the writes may take writeFactor times their usual time on average. None waits longer than a turn
	// takes, which may be turnFactor times that time. A single worker then keeps the disk busy for two thirds of it.
	writeFactor = 1.8
	turnFactor  = 3.5

	// The largest window is what a disk with the bandwidth of widestDisk needs at this one's latency, within these
	// numbers of bytes. That keeps the queue short when a volume's burst credit ends.
	widestDisk   = 300e6
	lowestLimit  = 4 << 20
	highestLimit = 16 << 20

	// A size that fails within trialTime is tried again after a time that grows with each failure, up to longestRetry.
	trialTime    = time.Second
	longestRetry = 16 * time.Second
)

// window is how much bulk work may have in flight. A turn begins only if there is room for a whole piece.
type window struct {
	extra int // units beside the piece that is always allowed
	evidence

	// longSince is the end of the first of a series of turns that were far too long.
	longSince time.Time

	// tooLarge is the value of extra that has last failed, or 0.
	tooLarge       int
	grownAt        time.Time
	usualAtFailure time.Duration
	retry          time.Duration
	retryAt        time.Time
}

// evidence is what has been seen since the last resize.
type evidence struct {
	resizedAt time.Time
	writes    int
	filled    bool          // there has been no room for another turn
	units     int           // of the turns that have begun and ended
	unitTime  time.Duration // the sum of their times
}

func (w *window) size() int { return pieceUnits + w.extra }

func times(factor float64, d time.Duration) time.Duration { return time.Duration(factor * float64(d)) }

// A disk whose own writes vary has a tail that hides a longer queue, and needs that margin so that chance alone does not
// shrink the window.
func longestWrite(l *lateness) time.Duration { return times(writeFactor, l.usual()+3*l.spread/2) }

func longestTurn(l *lateness) time.Duration {
	return max(quickTurn, times(turnFactor, l.usual()+3*l.spread/2))
}

// resize is called at the end of a turn. late is the delay of the awaited writes that bulk work is blamed for.
func (w *window) resize(l *lateness, late time.Duration, t *turn, now time.Time) {
	if late >= max(slightlyLate, longestWrite(l)) {
		if w.onTrial(now) {
			w.noteFailure(w.extra, l, now)
		}
		w.shrink(w.extra/4, now)
		return
	}
	if t.began.Before(w.resizedAt) {
		return
	}
	took := now.Sub(t.began)
	w.units += t.units()
	w.unitTime += time.Duration(t.units()) * took
	switch {
	case took < longestTurn(l)*17/16:
		w.longSince = time.Time{}
	case w.longSince.IsZero():
		w.longSince = now
	case !t.began.Before(w.longSince) && l.latest > longestWrite(l):
		// A stall makes only the turns long that it meets. This is a queue, as when burst credit has ended.
		if !w.grownAt.IsZero() {
			w.noteFailure(int(float64(w.size())*float64(longestTurn(l))/float64(took))-1, l, now)
		}
		w.shrink(w.extra/2, now)
		return
	}
	if now.Sub(w.resizedAt) >= max(resizeInterval, 2*l.usual()) {
		w.step(l, late, now)
	}
}

// step changes the window by a little, given the turns since the last change.
func (w *window) step(l *lateness, late time.Duration, now time.Time) {
	took := w.unitTime / time.Duration(w.units)
	step := 1 + w.extra/8
	// The time beyond the latency is spent in the queue, and grows with the window.
	growth := float64(step) / float64(w.size())
	nextTurn := took + times(growth, max(took-l.latency(), 0))
	nextWrite := l.took.all + times(growth, max(l.took.all-l.usual(), 0))
	crowded := l.took.all > longestWrite(l) || (took > longestTurn(l) && l.slowed())
	switch {
	case late > 0 || (crowded && took >= quickTurn):
		// On a disk with much spread, a few slow writes may be chance.
		certain := l.spread < l.usual()/8 || (w.writes >= averagedWrites && l.took.all > longestWrite(l))
		if w.onTrial(now) && certain {
			w.noteFailure(w.extra, l, now)
		}
		w.shrink(max(w.extra-step, 0), now)
	case !w.filled:
		w.grow(0, l, now)
	case took < l.usual()*3/2 && (w.tooLarge == 0 || w.extra < w.tooLarge/2):
		w.grow(w.size()/2, l, now) // there is hardly a queue
	case took < quickTurn || (nextTurn < longestTurn(l) && nextWrite < longestWrite(l)):
		w.grow(step, l, now)
	case w.writes < averagedWrites:
		// That is too few to tell whether they feel the long turns.
	case l.slowed() || l.delay.all > l.delay.own+tolerance/2:
		w.grow(0, l, now)
	default:
		w.grow(step, l, now)
	}
}

func (w *window) grow(units int, l *lateness, now time.Time) {
	limit := min(max(int(l.usual().Seconds()*widestDisk), lowestLimit), highestLimit)/unitBytes - pieceUnits
	if l.usual() > w.usualAtFailure*3/2 {
		// The disk has become slower by itself, so the size was not to blame.
		w.tooLarge, w.retryAt = 0, time.Time{}
	}
	if now.Before(w.retryAt) {
		limit = min(limit, max(w.tooLarge-1-w.tooLarge/8, w.extra))
	}
	extra := min(w.extra+units, limit)
	if extra > w.extra {
		w.grownAt = now
	}
	w.extra = extra
	w.evidence = evidence{resizedAt: now}
}

func (w *window) shrink(extra int, now time.Time) {
	if failedAt := w.retryAt.Add(-w.retry); w.extra == 0 && now.Sub(failedAt) > trialTime {
		// The writes are slow beside a single piece too, so the size was not to blame.
		w.tooLarge, w.retryAt = 0, time.Time{}
	}
	w.extra = extra
	w.evidence = evidence{resizedAt: now}
}

func (w *window) onTrial(now time.Time) bool { return now.Sub(w.grownAt) < trialTime }

// noteFailure puts off the next try of a size.
func (w *window) noteFailure(extra int, l *lateness, now time.Time) {
	if now.Sub(w.retryAt) > longestRetry {
		w.retry = resizeInterval
	}
	w.tooLarge, w.usualAtFailure, w.grownAt = max(extra, 1), l.usual(), time.Time{}
	w.retry = min(4*w.retry, longestRetry)
	w.retryAt = now.Add(w.retry)
}
