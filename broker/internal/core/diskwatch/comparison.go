package diskwatch

import "time"

const (
	// A disk is slower than a peer's if a probe takes slowProbe, and slowFactor times as long as there. To return, it
	// must get below half of either.
	slowProbe  = 200 * time.Millisecond
	slowFactor = 10
	// lightLoad, in bytes a second, is too little to explain why a disk is slow.
	lightLoad = 4 << 20
	// rateTicks is about how many ticks the rate of writes is averaged over.
	rateTicks = 16

	// suspicionTicks is how long a tick with a slow write is remembered. Three of them start a comparison.
	suspicionTicks = 40
	// lagTicks is how long a disk must be slower before it is Lagging, and how long it must then keep up. The latter
	// doubles, up to maxLagHold, if the disk lags again within relapseWindow.
	lagTicks      = 4 * ticksPerTimeout
	maxLagHold    = 64 * lagTicks
	relapseWindow = 15 * time.Minute
)

// comparison decides whether this broker's disks are Lagging.
type comparison struct {
	suspicion      int // ticks
	bytesPerSecond int64

	lagging  bool
	evidence int // ticks that speak for changing lagging
	hold     int // the evidence that ends lagging
	returned time.Time
}

// observe notes how the broker's own writes have fared during a tick.
func (c *comparison) observe(r Report, disks []*disk, tick time.Duration) {
	c.suspicion = max(c.suspicion-1, 0)
	var written int64
	for _, d := range disks {
		written += d.written.Swap(0)
		if d.short.age > 0 || d.long.age >= slowTicks {
			c.suspicion = min(c.suspicion+suspicionTicks, 4*suspicionTicks)
		}
	}
	if r.Faulty() {
		c.suspicion = 0
	}
	c.bytesPerSecond += (int64(float64(written)/tick.Seconds()) - c.bytesPerSecond) / rateTicks
}

func (c *comparison) asks() bool { return c.lagging || c.suspicion > 2*suspicionTicks }

// settled reports whether further ticks without slow writes would change nothing.
func (c *comparison) settled() bool { return !c.lagging && c.suspicion == 0 && c.evidence == 0 }

// tick weighs one measurement, and reports whether it was slower than those of the peers. Evidence fades twice as fast
// as it grows, so chance does not add up to a verdict.
func (c *comparison) tick(latency time.Duration, peers []Pace, now time.Time) (slower bool) {
	slower = c.slowerThanMost(latency, peers)
	if slower == c.lagging {
		c.evidence = max(c.evidence-2, 0)
		return slower
	}
	c.evidence++
	switch {
	case c.lagging && c.evidence >= c.hold:
		c.lagging, c.evidence, c.returned = false, 0, now
	case !c.lagging && c.evidence >= lagTicks:
		c.lagging, c.evidence = true, 0
		c.hold = min(2*c.hold, maxLagHold)
		if now.Sub(c.returned) > relapseWindow {
			c.hold = lagTicks
		}
	}
	return slower
}

// slowerThanMost compares with the peers that have measured their disks. One with far less to write proves nothing,
// unless this broker lags already and writes more only to catch up.
func (c *comparison) slowerThanMost(latency time.Duration, peers []Pace) bool {
	if c.lagging {
		latency *= 2
	}
	measured, faster := 0, 0
	for _, peer := range peers {
		if peer.Latency <= 0 {
			continue
		}
		measured++
		similarLoad := c.lagging || c.bytesPerSecond <= max(lightLoad, peer.BytesPerSecond*3/2)
		if similarLoad && peer.Latency <= latency/slowFactor {
			faster++
		}
	}
	return latency >= slowProbe && faster > measured/2
}
