package diskturn

import "time"

// Limits reports whether the disk has lately set the pace of work. Only then is Disk.Behind of any use.
func (d *Disk) Limits(work Work) bool { return d != nil && d.usage.watched[work].Load() }

// Behind reports how many bytes of a log are left for work to do. Of several readers of one log, the slowest counts.
func (d *Disk) Behind(work Work, log string, bytes int64) { d.noteBacklog(work, log, bytes, 1) }

// Copied is Behind for work that has appended the bytes of some offsets, and has more offsets left to fetch.
func (d *Disk) Copied(work Work, log string, bytes int, offsets, left int64) {
	if offsets > 0 {
		d.noteBacklog(work, log, left, float64(bytes)/float64(offsets))
	}
}

func (d *Disk) noteBacklog(work Work, log string, left int64, unit float64) {
	if !d.Limits(work) {
		return
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.usage.advance(time.Now())
	d.usage.backlogs[work].note(log, left, unit)
}

// backlogs follows what is left of one kind of work, for as long as the disk limits it.
type backlogs struct {
	byLog map[string]*backlog
	// rate is the growth of all of them in bytes per second. They have grown for growingPeriods.
	rate           int64
	growingPeriods int
}

// backlog is that of one log. Compaction and tiering report it only when they come to the log, which may be rarely.
type backlog struct {
	reported bool  // in the current period
	largest  int64 // in the current period
	// unit converts a change to bytes. It is an estimate, so it must not decide whether the backlog grows.
	unit float64

	// These are from the last period with a report.
	left, rate int64
	at         time.Time
	validUntil time.Time // of the rate
}

func (b *backlogs) note(log string, left int64, unit float64) {
	if b.byLog == nil {
		b.byLog = map[string]*backlog{}
	}
	one := b.byLog[log]
	if one == nil {
		one = new(backlog)
		b.byLog[log] = one
	}
	one.reported = true
	one.largest = max(one.largest, left)
	one.unit = unit
}

const (
	// leastGrowth is the rate in bytes per second from which a backlog counts as growing.
	leastGrowth = 50_000
	// forgetAfter bounds the memory for logs that work has finished with.
	forgetAfter = 6 * time.Hour
)

func (b *backlogs) endPeriod(end time.Time) {
	b.rate = 0
	for log, one := range b.byLog {
		if one.reported {
			one.endPeriod(end)
		}
		if end.Before(one.validUntil) {
			b.rate += one.rate
		}
		if end.Sub(one.at) > forgetAfter {
			delete(b.byLog, log)
		}
	}
	b.growingPeriods++
	if b.rate < leastGrowth {
		b.growingPeriods = 0
	}
}

func (b *backlog) endPeriod(end time.Time) {
	if !b.at.IsZero() {
		interval := end.Sub(b.at)
		b.rate = int64(float64(b.largest-b.left) * b.unit / interval.Seconds())
		b.validUntil = end.Add(2 * interval)
	}
	b.left, b.at = b.largest, end
	b.reported, b.largest = false, 0
}

// growth returns the rate at which work falls behind, or 0 unless that has lasted.
func (b *backlogs) growth() int64 {
	if b.growingPeriods < saturatedPeriods {
		return 0
	}
	return b.rate
}
