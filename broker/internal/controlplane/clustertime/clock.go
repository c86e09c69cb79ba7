package clustertime

import (
	"sync"
	"sync/atomic"
	"time"
)

// Clock is the time of a cluster as one broker knows it. It is safe for concurrent use.
type Clock struct {
	wall      func() time.Time
	started   time.Time             // the origin of uptime
	votes     atomic.Pointer[votes] // nil outside a cluster
	settled   atomic.Bool           // Await has nothing to wait for any more
	zooKeeper ZooKeeper             // nil if there is none
	rounds    chan struct{}         // see askSoon

	mu       sync.Mutex
	tally    tally
	peers    Peers // set by Compare
	attempts map[int32]*attempt
	counted  chan struct{} // closed and replaced after each count
	jumped   time.Duration // the uptime at which the own clock was last seen to have jumped
	jumps    int
}

// New returns a clock on top of the broker's own. In a cluster, the time is not known until Compare has been called.
func New(wall func() time.Time, inCluster bool) *Clock {
	c := &Clock{wall: wall, started: time.Now(), attempts: make(map[int32]*attempt), counted: make(chan struct{})}
	if inCluster {
		_, own := c.read()
		c.votes.Store(&votes{own: own.skew})
		c.rounds = make(chan struct{}, 1)
	}
	return c
}

// Now returns the time to put into timestamps. Where the clocks leave a doubt, it is the later choice.
func (c *Clock) Now() time.Time {
	_, latest := c.bounds(c.votes.Load())
	return latest
}

// Earliest returns how late it is at least. Nothing may expire by a later time. While the broker is waiting for a
// second clock, it is the start of 1970.
func (c *Clock) Earliest() time.Time {
	v := c.votes.Load()
	if v != nil && !v.known {
		return time.UnixMilli(0)
	}
	earliest, _ := c.bounds(v)
	return earliest
}

// Due returns the time for work that should not be done early, but deletes nothing and cannot wait for an absent
// broker. It is Earliest, except that the broker's own clock stands in while there is no second one. It calls Await.
func (c *Clock) Due() time.Time {
	c.Await()
	earliest, _ := c.bounds(c.votes.Load())
	return earliest
}

// Stamp is Now after Await. If the broker's own clock has just jumped, it also waits for new readings of the others.
func (c *Clock) Stamp() time.Time {
	c.Await()
	if v := c.votes.Load(); v != nil {
		now, own := c.read()
		if _, latest := v.bounds(own.skew); latest == own.skew {
			return now
		}
		if v.outdated(own.skew) {
			c.awaitRereading()
		}
	}
	return c.Now()
}

func (c *Clock) bounds(v *votes) (earliest, latest time.Time) {
	if v == nil {
		now := c.wall()
		return now, now
	}
	now, own := c.read()
	timeOf := func(s skew) time.Time {
		if s == own.skew {
			return now
		}
		return time.UnixMilli(int64(s) + own.at.Milliseconds())
	}
	low, high := v.bounds(own.skew)
	return timeOf(low), timeOf(high)
}

// read reads the broker's own clock.
func (c *Clock) read() (time.Time, reading) {
	now, uptime := c.wall(), time.Since(c.started)
	return now, reading{skew(now.UnixMilli() - uptime.Milliseconds()), uptime}
}
