package clustertime

import "time"

// When a broker's own clock jumps, its readings of the others outvote it. But if their machine has slept, all clocks
// have jumped, and the readings are wrong. Only new ones can tell the two cases apart.

// outdated reports whether the votes may be from before a jump of the broker's own clock.
func (v *votes) outdated(own skew) bool { return v.rereading || !v.own.near(own) }

// rereadAfterJump has every broker asked again if the own clock has jumped, and reports whether a response is still
// worth waiting for. c.mu must be held.
func (c *Clock) rereadAfterJump(own reading) (rereading bool) {
	if !c.votes.Load().own.near(own.skew) {
		c.jumped = own.at
		c.jumps++
	}
	if own.at-c.jumped > maxAwait || c.peers.Cluster == nil {
		return false
	}
	for _, id := range c.peers.Cluster.Snapshot().IDs() {
		if a := c.attempts[id]; a != nil && a.jumps < c.jumps {
			rereading = true
			if !a.inFlight {
				c.askSoon()
			}
		}
	}
	return rereading
}

// awaitRereading waits while outdated votes overrule the broker's own clock, for maxAwait at most.
func (c *Clock) awaitRereading() {
	limit := time.After(maxAwait)
	for {
		c.mu.Lock()
		v, counted := c.votes.Load(), c.counted
		c.mu.Unlock()
		_, own := c.read()
		if _, latest := v.bounds(own.skew); latest == own.skew || !v.outdated(own.skew) {
			return
		}
		if !v.rereading {
			c.askSoon()
		}
		select {
		case <-counted:
		case <-limit:
			return
		}
	}
}
