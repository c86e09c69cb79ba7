package outlook

import (
	"cmp"
	"math"
	"slices"

	"gregor/broker/internal/storage/maintenance"
	"gregor/log"
)

// heldAfter is how long a segment has to be overdue before its retention is taken to be held up.
const heldAfter = hour

func never() float64 { return math.Inf(1) }

// step is a change of the used space, and of its growth, at a time from now.
type step struct{ at, bytes, rate float64 }

// curve is how the used space will change. Its steps are in any order.
type curve []step

// at returns the change up to a time.
func (c curve) at(at float64) (bytes float64) {
	for _, s := range c {
		if s.at < at {
			bytes += s.bytes + s.rate*(at-s.at)
		}
	}
	return bytes
}

// final returns the change after the last step. It is only meaningful if the growth has ended by then.
func (c curve) final() (bytes float64) {
	for _, s := range c {
		bytes += s.bytes - s.rate*s.at
	}
	return bytes
}

// reaches returns when the change first reaches room, or never. It sorts c. endless is the growth that no step ends,
// which adding up the steps would leave with a rounding error.
func (c curve) reaches(room, endless float64) float64 {
	if room <= 0 {
		return 0
	}
	slices.SortFunc(c, func(a, b step) int { return cmp.Compare(a.at, b.at) })
	var now step
	for _, s := range c {
		grown := now.bytes + now.rate*(s.at-now.at)
		if grown >= room {
			return now.at + (room-now.bytes)/now.rate
		}
		now = step{at: s.at, bytes: grown + s.bytes, rate: now.rate + s.rate}
	}
	if endless <= 0 {
		return never()
	}
	return now.at + (room-now.bytes)/endless
}

// limits is a retention, in which a limit that is not set is infinite.
type limits struct{ age, bytes, delay float64 }

func limitsOf(b maintenance.Bounds) limits {
	l := limits{age: never(), bytes: never(), delay: b.Delay.Seconds() + seconds(b.Config.FileDeleteDelayMs)}
	if b.Limits.Ms >= 0 {
		l.age = seconds(b.Limits.Ms)
	}
	if b.Limits.Bytes >= 0 {
		l.bytes = float64(b.Limits.Bytes)
	}
	return l
}

// pressedLimitsOf returns the retention on a disk that is short of space, and whether it differs from the usual one.
func pressedLimitsOf(b maintenance.Bounds) (_ limits, differs bool) {
	l := limitsOf(b)
	switch {
	case b.Offloads:
		l.bytes, l.delay = 0, 0
	case b.Expendable:
		l.age, l.delay = min(l.age, seconds(b.KeepMs)), 0
	default:
		return l, false
	}
	return l, true
}

func seconds(ms int64) float64 { return float64(ms) / 1000 }

// segment has the time of its newest record, counted from now.
type segment struct{ bytes, newest float64 }

// replicaLog is a replica as it is now.
type replicaLog struct {
	segments []segment // the oldest first; the last is the active one
	size     float64
	clean    float64 // the bytes that have been compacted
	newKeys  float64 // see compactions
	// The active segment rolls after so many more bytes or seconds.
	rollBytes, rollIn float64
	// late is how old records are when they arrive, which retention counts against them.
	late float64
}

// newReplicaLog reads a log's own forecast. quiet is the time since the last write.
func newReplicaLog(f log.Forecast, cleanBelow, nowMs int64, quiet float64) replicaLog {
	r := replicaLog{rollBytes: float64(f.RollBytes)}
	for _, s := range f.Segments {
		one := segment{bytes: float64(s.Bytes), newest: seconds(s.NewestMs) - seconds(nowMs)}
		r.segments = append(r.segments, one)
		r.size += one.bytes
		if s.Next <= cleanBelow {
			r.clean += one.bytes
		}
		if s.Bytes > 0 {
			r.late = max(-one.newest-quiet-minute, 0)
		}
	}
	r.rollIn = max(seconds(f.RollAfterMs)-seconds(nowMs)+r.late, 0)
	return r
}

// expiry returns when a segment is beyond the limits, if newer bytes follow it now and more begin to at a time.
func (l limits) expiry(s segment, newer, from, rate float64) float64 {
	bySize := never()
	switch {
	case rate > 0:
		bySize = from + (l.bytes-newer)/rate
	case newer >= l.bytes:
		bySize = 0
	}
	return min(s.newest+l.age, bySize)
}

// isHeld reports whether retention should long have deleted the oldest segment.
func (r replicaLog) isHeld(b maintenance.Bounds, rate float64) bool {
	if !b.MayBeHeld || len(r.segments) < 2 {
		return false
	}
	l, oldest := limitsOf(b), r.segments[0]
	oldest.newest += r.late
	return l.expiry(oldest, r.size-oldest.bytes, 0, rate) < -(l.delay + heldAfter)
}

// project returns how the size of the replica changes at a rate, and the part of that rate which has no end.
//
// The segments that exist go one by one. Of the later ones only the peak counts, which a replica has just before a
// deletion: its retention, one more segment, and what arrives between two checks.
func (r replicaLog) project(b maintenance.Bounds, l limits, rate float64) (c curve, endless float64) {
	if r.isHeld(b, rate) {
		l.age, l.bytes = never(), never()
	}
	segmentTime := min(seconds(b.Config.SegmentMs), float64(b.Config.SegmentBytes)/rate)
	keptTime := min(max(l.age-r.late, 0), l.bytes/rate) + segmentTime + l.delay
	if b.Compacted && rate > 0 {
		return r.projectCompacted(b, rate, segmentTime, keptTime)
	}
	rollsAt := 0.0
	if rate > 0 {
		rollsAt = min(r.rollIn, r.rollBytes/rate, segmentTime)
		c = append(c, step{rate: rate})
	}
	newer, gone := r.size, 0.0
	for i, s := range r.segments {
		newer -= s.bytes
		from := 0.0
		if i == len(r.segments)-1 && rate > 0 {
			s = segment{bytes: s.bytes + rate*rollsAt, newest: max(s.newest, rollsAt-r.late)}
			from = rollsAt
		}
		gone = max(gone, l.expiry(s, newer, from, rate)+l.delay, from) // a log has no holes
		if gone == never() {
			return c, rate
		}
		c = append(c, step{at: gone, bytes: -s.bytes})
	}
	if rate > 0 {
		c = append(c, step{at: max(rollsAt+keptTime, gone), rate: -rate})
	}
	return c, 0
}

// projectCompacted lets the replica grow until its next compaction, and from then on by the share of its writes that
// compactions leave.
func (r replicaLog) projectCompacted(b maintenance.Bounds, rate, segmentTime, keptTime float64) (curve, float64) {
	conf := b.Config
	dirtyTime := never()
	if ratio := conf.MinCleanableDirtyRatio; ratio < 1 {
		dirtyTime = r.clean * ratio / (1 - ratio) / rate
	}
	// The cleaner sees only closed segments, and finds them after a pause.
	waitTime := (math.Floor(dirtyTime/segmentTime)+1)*segmentTime + seconds(conf.MinCompactionLagMs)
	waitTime = min(waitTime, 2*seconds(conf.MaxCompactionLagMs)) + minute
	level := min(r.clean+rate*waitTime, rate*keptTime)
	until := max(level-r.size, 0) / rate
	if until > 100*year {
		return curve{{rate: rate}}, rate
	}
	lasting := rate * r.newKeys
	c := curve{{rate: rate}, {at: until, rate: lasting - rate}}
	if keptTime == never() || lasting == 0 {
		return c, lasting
	}
	return append(c, step{at: until + max(keptTime-level/lasting, 0), rate: -lasting}), 0
}
