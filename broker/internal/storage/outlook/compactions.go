package outlook

import "gregor/log"

// leastNewKeys is the share below which compaction is taken to keep a replica level. Values of different sizes, and
// tombstones that wait for their time, make the clean part vary.
const leastNewKeys = 0.1

// compactions follows how much of its writes the compactions of a replica leave.
type compactions struct {
	shares [2]float64 // that the latest two have left

	last  compacted
	known bool
}

// compacted is the state of a replica after a compaction.
type compacted struct {
	below int64
	clean float64 // the bytes below that offset
	taken float64 // how many bytes were written for them, less a constant
}

// compactedOf takes no lock. written is the total of the replica's history.
func compactedOf(l *log.Log, written float64) compacted {
	below := l.CleanBelow()
	_, clean := l.SizeBelow(below)
	return compacted{below: below, clean: float64(clean), taken: written - float64(l.Size()-clean)}
}

func (c *compactions) note(now compacted) {
	if c.known && now.below == c.last.below {
		return
	}
	if taken := now.taken - c.last.taken; c.known && taken > 0 {
		c.shares = [2]float64{c.shares[1], (now.clean - c.last.clean) / taken}
	}
	c.last, c.known = now, true
}

// newKeys returns the share of the writes that stays. One compaction is no evidence: to the first, every key is new.
func (c *compactions) newKeys() float64 {
	if share := min(c.shares[0], c.shares[1], 1); share >= leastNewKeys {
		return share
	}
	return 0
}
