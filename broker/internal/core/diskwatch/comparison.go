package diskwatch

import (
	"fmt"
	"slices"
	"time"
)

const (
	// A disk is slower than a peer's if a probe takes slowProbe, and slowFactor times as long as there. If the broker's
	// own work or a lack of CPU may be the reason, the probe must take verySlowProbe.
	slowProbe     = 30 * time.Millisecond
	verySlowProbe = 200 * time.Millisecond
	slowFactor    = 10
	// probeLimit applies if no peer has measured its disk.
	probeLimit = 500 * time.Millisecond
	// A disk keeps stalling if it has stalled in this many recent periods, and slowFactor times as often as a peer's.
	stallingPeriods = recentPeriods / 2

	// slowWrites is the average time of small durable writes from which a tick is suspicious.
	slowWrites = 20 * time.Millisecond
	// lightLoad, in bytes a second, is too little to explain why a disk is slow. Bulk work yields to the writes, so
	// it may do more. Scrubbing alone reads 4 MiB a second on any broker.
	lightLoad, lightBulk = 4 << 20, 16 << 20
	// A process lacks CPU if it waits for more than one part in starvedShare of the time.
	starvedShare = 5
	// rateTicks is about how many ticks the rates are averaged over.
	rateTicks = 16

	// suspicionTicks is how long a suspicious tick is remembered.
	suspicionTicks = 40
	// lagTicks is how long a disk must be slower before it is Lagging, and how long it must then keep up. The latter
	// doubles, up to maxLagHold, if the disk lags again within relapseWindow.
	lagTicks      = 4 * ticksPerTimeout
	maxLagHold    = 64 * lagTicks
	relapseWindow = 15 * time.Minute
	// limitTicks is how long a disk must be over probeLimit. It is longer, because a burst of writes has to drain.
	limitTicks = 10 * ticksPerTimeout
)

// verdict is the way in which a disk is slow. To be rid of one, a disk must get below half of the limits that it broke.
type verdict uint8

const (
	keepsUp   verdict = iota
	slower            // than the disks of most peers
	stalling          // again and again, unlike those of most peers
	overLimit         // and there is no peer to compare with
)

// lags reports whether the other brokers are better off without this one.
func (v verdict) lags() bool { return v == slower || v == stalling }

// suspicion grows with each suspicious tick, and fades with time. Three such ticks raise it.
type suspicion int

func (s *suspicion) tick(suspicious bool) {
	*s = max(*s-1, 0)
	if suspicious {
		*s = min(*s+suspicionTicks, 4*suspicionTicks)
	}
}

func (s suspicion) raised() bool { return s > 2*suspicionTicks }

// sample is how the broker's own work has fared during one tick.
type sample struct {
	now     time.Time
	length  time.Duration
	faulty  bool
	overdue bool  // an operation has outlasted a tick
	written int64 // bytes
	bulk    int64 // bytes that bulk work has read or written
	writes  writeTimes
	// cpuWait is for how long the process has waited for the CPU, if timedCPU is set.
	cpuWait  time.Duration
	timedCPU bool
}

// comparison decides whether this broker's disks are too slow. It does no I/O and reads no clock.
type comparison struct {
	slow, overdue                 suspicion
	bytesPerSecond, bulkPerSecond int64
	writeRate                     int           // small durable writes in recentPeriods, at the present rate
	writing                       int           // per mille of the time, for which those are in progress
	cpuWait, lastCPUWait          time.Duration // in a tick, on average and in the last one
	starved                       bool
	history                       history
	lastStall                     time.Duration

	verdict  verdict
	figures  string // that have led to the verdict
	evidence int    // ticks that speak for changing the verdict
	hold     int    // the evidence that ends it
	returned time.Time
}

// observe notes a tick, and reports whether the disk has stalled in it.
func (c *comparison) observe(s sample, peers []Pace) (stalled bool) {
	c.bytesPerSecond += (int64(float64(s.written)/s.length.Seconds()) - c.bytesPerSecond) / rateTicks
	c.bulkPerSecond += (int64(float64(s.bulk)/s.length.Seconds()) - c.bulkPerSecond) / rateTicks
	c.writeRate += (s.writes.count*periodTicks*recentPeriods - c.writeRate) / rateTicks
	c.writing += (int(s.writes.total*perMille/s.length) - c.writing) / rateTicks
	c.cpuWait += (s.cpuWait - c.cpuWait) / rateTicks
	c.starved = c.cpuWait > s.length/starvedShare

	c.overdue.tick(s.overdue)
	c.slow.tick(s.writes.count > 0 && s.writes.total >= time.Duration(s.writes.count)*slowWrites)
	if s.faulty {
		c.slow, c.overdue = 0, 0
	}

	// The write may have begun in the tick before.
	atLeast := s.writes.longest - s.cpuWait - c.lastCPUWait
	c.lastCPUWait = s.cpuWait
	explained := c.starved || (!c.verdict.lags() && c.busierThanAll(peers))
	stalled = s.timedCPU && atLeast >= stallTime && !explained
	if stalled {
		c.lastStall = s.writes.longest
	}
	c.history.add(s, stalled)
	return stalled
}

// asks reports whether the peers should measure their disks.
func (c *comparison) asks() bool {
	return c.probesAlone() || c.slow.raised() || c.history.recent().long >= 2
}

// probesAlone reports whether the disks should be measured even without peers.
func (c *comparison) probesAlone() bool { return c.verdict != keepsUp || c.overdue.raised() }

// wantsProbes reports whether this broker or a peer needs the time of a probe.
func (c *comparison) wantsProbes(peers []Pace) bool {
	asked := slices.ContainsFunc(peers, func(p Pace) bool { return p.Asks })
	return asked || c.probesAlone() || (len(peers) > 0 && c.asks())
}

// timesCPU reports whether the next sample needs its cpuWait. An idle broker should not wake up that often.
func (c *comparison) timesCPU() bool { return c.asks() || c.history.recent().long > 0 }

// settled reports whether further ticks without slow writes would change nothing.
func (c *comparison) settled() bool {
	return c.verdict == keepsUp && c.slow == 0 && c.overdue == 0 && c.evidence == 0
}

// pace returns what the peers are told, given the upper bound of a probe's time, or 0 if there was no probe.
func (c *comparison) pace(probe time.Duration) Pace {
	if probe == 0 {
		return Pace{Asks: c.asks()}
	}
	return Pace{
		Asks: c.asks(), Latency: probe, BytesPerSecond: c.bytesPerSecond,
		Writes: uint32(c.history.recent().writes), Stalls: uint32(c.history.stallShare()),
	}
}

// tick weighs the lower bound of a probe's time, and reports whether the verdict has changed. Evidence fades twice as
// fast as it grows, so chance does not add up to a verdict.
func (c *comparison) tick(probe time.Duration, peers []Pace, now time.Time) (changed bool) {
	found := c.find(probe, peers)
	if found == c.verdict || (found.lags() && c.verdict.lags()) {
		c.evidence = max(c.evidence-2, 0)
		return false
	}
	c.evidence++
	switch {
	case c.verdict != keepsUp && !found.lags():
		if c.evidence < c.hold {
			return false
		}
		c.returned = now
		c.history.forgive()
	case c.evidence < lagTicks, found == overLimit && c.evidence < limitTicks:
		return false
	case now.Sub(c.returned) > relapseWindow:
		c.hold = lagTicks
	default:
		c.hold = min(2*c.hold, maxLagHold)
	}
	c.verdict, c.evidence, c.figures = found, 0, c.describe(found, probe, peers)
	return true
}

// find judges the disk as it is now.
func (c *comparison) find(probe time.Duration, peers []Pace) verdict {
	measured := measuredOf(peers)
	if c.verdict != keepsUp {
		probe *= 2
	}
	switch {
	case len(measured) == 0:
		idle := c.bytesPerSecond <= lightLoad && c.bulkPerSecond <= lightBulk
		if probe >= probeLimit && (idle || c.verdict != keepsUp) {
			return overLimit
		}
	// Stalls come first, because one may hit a probe, and a slower disk returns as soon as its probes are fast.
	case c.verdict != slower && c.stallsMoreThanMost(measured):
		return stalling
	case c.slowerThanMost(probe, measured):
		return slower
	}
	return keepsUp
}

func measuredOf(peers []Pace) []Pace {
	return slices.DeleteFunc(slices.Clone(peers), func(p Pace) bool { return p.Latency <= 0 })
}

func most(peers []Pace, holds func(Pace) bool) bool {
	count := 0
	for _, peer := range peers {
		if holds(peer) {
			count++
		}
	}
	return count > len(peers)/2
}

// slowerThanMost compares probes. A peer with less to do proves nothing, unless this broker lags already and does more
// only to catch up.
func (c *comparison) slowerThanMost(probe time.Duration, peers []Pace) bool {
	isFaster := func(peer Pace) bool { return peer.Latency <= probe/slowFactor }
	excused := c.starved || c.mayLackIOPS(c.writeRate, peers, isFaster)
	return probe >= slowProbe && most(peers, func(peer Pace) bool {
		switch {
		case !isFaster(peer):
			return false
		case c.verdict.lags():
			return true
		case probe >= verySlowProbe:
			return c.bytesPerSecond <= max(lightLoad, peer.BytesPerSecond*3/2)
		}
		return !excused && !c.busierThan(peer)
	})
}

// stallsMoreThanMost compares the stalls of real writes, because a probe seldom meets one. A peer that seldom writes
// would not meet them either, and one of release 0.7 does not count them.
func (c *comparison) stallsMoreThanMost(peers []Pace) bool {
	own := c.history.recent()
	if c.verdict.lags() {
		own.stalled *= 2
	}
	if own.stalled < stallingPeriods {
		return false
	}
	isSteady := func(peer Pace) bool { return int(peer.Stalls)*slowFactor <= own.stalled*perMille/recentPeriods }
	if c.verdict.lags() { // the hiccups of one peer must not bring a stalling disk back
		return !most(peers, func(peer Pace) bool { return !isSteady(peer) })
	}
	return !c.mayLackIOPS(own.writes, peers, isSteady) && most(peers, func(peer Pace) bool {
		return isSteady(peer) && 4*int(peer.Writes) >= own.writes && !c.busierThan(peer)
	})
}

// busierThan reports whether the broker's own work may explain that its disk is somewhat slower than a peer's.
func (c *comparison) busierThan(peer Pace) bool {
	return c.bulkPerSecond > lightBulk || c.bytesPerSecond > max(lightLoad, peer.BytesPerSecond*5/4)
}

// mayLackIOPS reports whether so many small durable writes in recentPeriods may be too many for a sound disk: they keep
// this one busy, and no peer copes with nearly as many. A peer of release 0.7 does not count its writes.
func (c *comparison) mayLackIOPS(writes int, peers []Pace, copes func(Pace) bool) bool {
	return c.writing > perMille/2 && !slices.ContainsFunc(peers, func(peer Pace) bool {
		return copes(peer) && writes <= int(peer.Writes)*5/4
	})
}

func (c *comparison) busierThanAll(peers []Pace) bool {
	var busiest Pace
	for _, peer := range peers {
		busiest.BytesPerSecond = max(busiest.BytesPerSecond, peer.BytesPerSecond)
	}
	return c.busierThan(busiest)
}

// describe gives the figures behind a verdict.
func (c *comparison) describe(v verdict, probe time.Duration, peers []Pace) string {
	switch v {
	case slower:
		var times []time.Duration
		for _, peer := range measuredOf(peers) {
			times = append(times, peer.Latency)
		}
		slices.Sort(times)
		return fmt.Sprintf("a test write took %v, and at most %v on most other brokers",
			probe, max(times[len(times)/2].Round(100*time.Microsecond), 100*time.Microsecond))
	case stalling:
		return fmt.Sprintf("writes stalled in %d of %d periods of %v, the last time for %v, and seldom or never on most "+
			"other brokers", c.history.recent().stalled, recentPeriods, c.history.length, c.lastStall.Round(time.Millisecond))
	case overLimit:
		return fmt.Sprintf("a test write took %v, and the limit is %v", probe, probeLimit)
	}
	return ""
}
