package diskturn

import (
	"math/bits"
	"time"
)

// Write is a kind of disk operation that an acknowledgement waits for.
type Write uint8

// The kinds of awaited writes.
const (
	// Frame is a write to a commit log.
	Frame Write = iota
	// Sync is the sync of a segment.
	Sync
	// WritebackStart is an append's request to write its dirty pages. It blocks when the kernel throttles writeback in
	// favour of reads, which frames do not notice because they bypass the page cache.
	WritebackStart
	writeKinds
)

const (
	// sizeClasses is the number of sizes that have a best time of their own. They double from 4 KiB on.
	sizeClasses = 16
	// tolerance is the average delay that no client notices, and that the CPU scheduler alone can cause.
	tolerance = 500 * time.Microsecond
	// An average covers the last averagedWrites writes. If there were fewer within averagedTime, it covers those, but
	// at least fewestWrites.
	averagedWrites = 16
	fewestWrites   = 4
	averagedTime   = 100 * time.Millisecond
	// stallFactor is how many times its average a single write can count.
	stallFactor = 4
	// lateFor is how long the average counts after the last write.
	lateFor = time.Second
	// A best time rises by one part in risingParts each second, so it follows a disk that has become slower within
	// minutes.
	risingParts = 256
	// narrowestDisk is the least bandwidth that a disk is expected to have, in bytes per second.
	narrowestDisk = 50e6
)

// lateness measures how much bulk work slows the awaited writes, by comparing them with those that ran without it.
type lateness struct {
	best [writeKinds][sizeClasses]bestTime
	// delay is the time of a write beyond that of the same write at its best.
	delay average
	// took is the whole time of a durable write. It also shows the writes that a queue has made larger.
	took    average
	spread  time.Duration // the average distance from took.own, of the writes that it covers
	latest  time.Duration // the last value of took
	gap     time.Duration // the average time between two writes
	notedAt time.Time
}

// average has one value for all recent writes, and one for those that had the disk to themselves.
type average struct{ all, own time.Duration }

func (a *average) add(value time.Duration, weight float64, with company) {
	a.all += times(weight, value-a.all)
	switch {
	case with == alone && value > a.own:
		a.own += times(weight, value-a.own)
	case with == alone:
		// A disk whose writes are sometimes slow may show none of them in one probe.
		a.own += times(weight/2, value-a.own)
	case a.all < a.own/2:
		// Bulk work makes no write faster, so the disk has changed.
		a.own = 2 * a.all
	}
}

type bestTime struct {
	took     time.Duration
	raisedAt time.Time
}

// company says what has run beside an awaited write.
type company uint8

const (
	besideBulk company = iota
	// betweenTurns means that no turn has run during the write, which may still have waited for their consequences.
	betweenTurns
	// alone means that bulk work is absent, or is held back to measure the disk.
	alone
)

// note takes the time of a write.
func (l *lateness) note(kind Write, bytes int64, took time.Duration, with company, now time.Time) {
	best := l.bestFor(kind, bytes, took)
	switch {
	case took < best.took:
		best.took -= (best.took - took) / 4
	case with != besideBulk && now.Sub(best.raisedAt) >= time.Second:
		// Otherwise the delay that bulk work causes would become the best time.
		best.took += best.took / risingParts
		best.raisedAt = now
	}
	gap := min(now.Sub(l.notedAt), lateFor)
	weight := min(max(float64(gap)/float64(averagedTime), 1.0/averagedWrites), 1.0/fewestWrites)
	// Half of the best time is allowed for jitter and for the different sizes within a class.
	delay := max(took-best.took*3/2, 0)
	// One stall must move the averages little. A delay that lasts raises their limits with each write.
	limit := stallFactor * (l.allowed() + l.delay.all)
	if kind == WritebackStart && with != alone {
		// A throttled writeback holds up a whole connection, so it shows in few writes.
		limit = max(limit, maxPause)
	}
	l.delay.add(min(delay, limit), weight, with)
	if kind != WritebackStart {
		if l.took.all == 0 {
			l.took = average{all: took, own: took}
		}
		counted := min(took, stallFactor*l.took.all)
		if with == alone {
			l.spread += times(min(weight, 2.0/averagedWrites), (counted-l.usual()).Abs()-l.spread)
		}
		l.took.add(counted, weight, with)
		l.latest = took
	}
	if !l.notedAt.IsZero() {
		l.gap += (gap - l.gap) / fewestWrites
	}
	l.notedAt = now
}

// bestFor returns the best time for a write. Writes grow when the disk is busy, so the first of a size may be late
// already. It is expected to take no longer for each byte than a smaller one, and no longer than that and a transfer.
func (l *lateness) bestFor(kind Write, bytes int64, took time.Duration) *bestTime {
	class := min(bits.Len64(uint64(bytes)>>12), sizeClasses-1)
	best := &l.best[kind][class]
	if best.took > 0 {
		return best
	}
	best.took = max(took, time.Microsecond)
	transfer := time.Duration(float64(bytes) / narrowestDisk * float64(time.Second))
	for smaller, known := range l.best[kind][:class] {
		if known.took > 0 {
			best.took = min(best.took, known.took<<(class-smaller), known.took+transfer)
		}
	}
	return best
}

// latency returns the best time of the smallest durable write.
func (l *lateness) latency() time.Duration {
	for class := range sizeClasses {
		for _, kind := range [...]Write{Frame, Sync} {
			if took := l.best[kind][class].took; took > 0 {
				return took
			}
		}
	}
	return 0
}

// usual returns how long a durable write takes without bulk work.
func (l *lateness) usual() time.Duration { return l.took.own }

// slowed reports whether the writes feel bulk work at all.
func (l *lateness) slowed() bool { return l.took.all > l.usual()*5/4 }

// allowed returns the average delay up to which the writes are on time. A disk with a long latency is busy only if its
// queue is long too, and clients do not notice a wait that is shorter than that latency.
func (l *lateness) allowed() time.Duration {
	return max(tolerance, l.latency()-tolerance) + l.delay.own*3/2
}

// at returns the average delay that bulk work is blamed for, or 0 if the writes are on time.
func (l *lateness) at(now time.Time) time.Duration {
	if l.delay.all <= l.allowed() || now.Sub(l.notedAt) > lateFor {
		return 0
	}
	return l.delay.all - l.delay.own
}
