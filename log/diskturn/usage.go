package diskturn

import (
	"sync/atomic"
	"time"
)

const (
	// A disk is saturated after saturatedPeriods busy periods in a row, so that a burst is not reported.
	periodLength     = 10 * time.Second
	saturatedPeriods = 3
	// slowWrite is the average time from which awaited writes that leave the disk no rest are queueing for it, if
	// that is also queueFactor times the disk's latency.
	slowWrite   = 10 * time.Millisecond
	queueFactor = 3
)

// Stats describes the use of a disk. Bulk work is counted only while it takes turns.
type Stats struct {
	// Bytes and Waited are totals since the start.
	Bytes  [Kinds]int64
	Waited [Kinds]time.Duration
	// Saturation is nil unless more is asked of the disk than it delivers.
	Saturation *Saturation
}

// Saturation describes the last ten seconds of a saturated disk. Rates are in bytes per second.
type Saturation struct {
	// Producers is the rate of the awaited writes, and WriteTime their average duration.
	Producers int64
	WriteTime time.Duration
	Bulk      [Kinds]int64
	// Losing is the rate at which the backlog grows, for work that the disk limits.
	Losing [Kinds]int64
}

// usage keeps the Stats of a disk.
type usage struct {
	totals        Stats
	current, last period
	busyPeriods   int

	// limited says which work waits for a turn, or runs with all that is allowed, since limitedAt.
	limited   [Kinds]bool
	limitedAt time.Time
	backlogs  [Kinds]backlogs
	// watched says which work the disk has limited in the last period. It is read without the lock.
	watched [Kinds]atomic.Bool
}

type period struct {
	began              time.Time
	writes, written    int64
	writeTime, latency time.Duration
	bulk               [Kinds]int64
	limited            [Kinds]time.Duration
	felt               bool // turns have slowed the awaited writes
}

// limits reports whether the disk has set the pace of work, and not a throttle, a client or a remote store.
func (p *period) limits(work Work) bool { return p.limited[work] >= periodLength/2 }

func (p *period) busy() bool {
	if p.writes == 0 {
		return false
	}
	for work := range Kinds {
		if p.felt && p.limits(work) {
			return true
		}
	}
	return p.writeTime >= periodLength && p.writeTime >= time.Duration(p.writes)*max(slowWrite, queueFactor*p.latency)
}

func (u *usage) noteWrite(bytes int64, took, latency time.Duration, now time.Time) {
	u.advance(now)
	u.current.latency = latency
	u.current.writes++
	u.current.written += bytes
	u.current.writeTime += took
}

func (u *usage) noteTurn(work Work, bytes int64, waited time.Duration, felt bool, now time.Time) {
	u.advance(now)
	u.totals.Bytes[work] += bytes
	u.totals.Waited[work] += waited
	u.current.bulk[work] += bytes
	u.current.felt = u.current.felt || felt
}

func (u *usage) noteLimited(limited [Kinds]bool, now time.Time) {
	u.advance(now)
	u.countLimited(now)
	u.limited = limited
}

func (u *usage) countLimited(until time.Time) {
	for work, limited := range u.limited {
		if limited {
			u.current.limited[work] += until.Sub(u.limitedAt)
		}
	}
	u.limitedAt = until
}

// advance begins the period that now lies in.
func (u *usage) advance(now time.Time) {
	end := u.current.began.Add(periodLength)
	if now.Before(end) {
		return
	}
	u.countLimited(end)
	if now.Sub(end) < periodLength {
		u.last, u.current = u.current, period{began: end}
	} else {
		u.last, u.current, u.limitedAt = period{}, period{began: now}, now
	}
	u.busyPeriods++
	if !u.last.busy() {
		u.busyPeriods = 0
	}
	for work := range Kinds {
		limited := u.last.limits(work)
		u.watched[work].Store(limited)
		if limited {
			u.backlogs[work].endPeriod(end)
		} else {
			u.backlogs[work] = backlogs{}
		}
	}
}

// Stats returns the use of the disk.
func (d *Disk) Stats() Stats {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.usage.advance(time.Now())
	stats, last := d.usage.totals, &d.usage.last
	if d.usage.busyPeriods < saturatedPeriods {
		return stats
	}
	const seconds = int64(periodLength / time.Second)
	stats.Saturation = &Saturation{
		Producers: last.written / seconds, WriteTime: last.writeTime / time.Duration(last.writes),
	}
	for work, bytes := range last.bulk {
		stats.Saturation.Bulk[work] = bytes / seconds
		stats.Saturation.Losing[work] = d.usage.backlogs[work].growth()
	}
	return stats
}
