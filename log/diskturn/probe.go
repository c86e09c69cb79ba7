package diskturn

import "time"

const (
	// settleTime is how long writes still feel bulk work that has stopped. They carry what has piled up behind it, and
	// the volume has no burst credit left.
	settleTime = 150 * time.Millisecond
	// After that, a probe lasts for about probeWrites awaited writes, or for a third as many if they are rare.
	probeWrites   = 10
	shortestProbe = 50 * time.Millisecond
	longestProbe  = time.Second
	// probeSpacing is how many times as long as a probe bulk work runs before the next. While the writes are
	// very late, it is urgentSpacing, because bulk work gets little until that is explained.
	probeSpacing  = 12
	urgentSpacing = 2
)

// probe holds all bulk work back for a moment, to measure which delay the awaited writes have without it. That changes
// with the disk's neighbours, and bulk work may never rest by itself.
type probe struct {
	running   bool
	changedAt time.Time     // when the last probe began or ended
	length    time.Duration // of the last probe
	// written and bulk are the bytes of the awaited writes and of the turns since changedAt.
	written, bulk int64

	// These are from before a running probe. The rates are in bytes per second.
	writeRate, bulkRate     float64
	ownDelay, usual, spread time.Duration
}

// beginIfDue is called after a turn. No probe is needed while the writes have no delay to explain.
func (p *probe) beginIfDue(l *lateness, now time.Time) {
	spacing := probeSpacing * p.length
	if l.delay.all > 2*l.allowed() {
		spacing = urgentSpacing * p.length
	}
	if p.running || now.Sub(p.changedAt) <= spacing || now.Sub(l.notedAt) > lateFor {
		return
	}
	if l.delay.all <= tolerance && !l.slowed() {
		return
	}
	// A disk that has become much slower needs a longer probe than its usual time suggests.
	length := probeWrites * max(l.usual(), l.took.all/2)
	length = max(length, min(probeWrites/3*l.gap, longestProbe/2))
	length = min(settleTime+max(length, shortestProbe), longestProbe)
	seconds := now.Sub(p.changedAt).Seconds()
	*p = probe{
		running: true, changedAt: now, length: length,
		writeRate: float64(p.written) / seconds, bulkRate: float64(p.bulk) / seconds,
		ownDelay: l.delay.own, usual: l.usual(), spread: l.spread,
	}
}

func (p *probe) endsAt() time.Time { return p.changedAt.Add(p.length) }

// endIfDue ends a probe whose time is over.
func (p *probe) endIfDue(l *lateness, now time.Time) {
	if !p.running || now.Before(p.endsAt()) {
		return
	}
	// If the producers have taken up what bulk work has left, then it had held them back. Their writes have queued
	// behind each other to make up for that, which says nothing about the disk.
	gain := float64(p.written)/p.length.Seconds() - p.writeRate
	if gain > max(p.writeRate, p.bulkRate)/4 {
		l.delay.own = min(l.delay.own, p.ownDelay*3/4)
		l.took.own = min(l.took.own, p.usual)
		l.spread = min(l.spread, p.spread*3/4)
	}
	*p = probe{changedAt: p.endsAt(), length: p.length}
}

// restart forgets the rates, when bulk work begins after a rest. The writes have just been measured without it.
func (p *probe) restart(now time.Time) {
	*p = probe{changedAt: now, length: shortestProbe}
}
