package outlook

import "gregor/log"

// leastNewKeys is the share below which compaction is taken to keep a replica level. The last batches of producers and
// tombstones that wait for their time make the clean part vary a little.
const leastNewKeys = 0.02

// compactions follows how much of its writes the compactions of a replica leave.
type compactions struct {
	// newKeys is the share that the latest one has left. It is 0 until there has been one.
	newKeys float64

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
		c.newKeys = min((now.clean-c.last.clean)/taken, 1)
	}
	if c.newKeys < leastNewKeys {
		c.newKeys = 0
	}
	c.last, c.known = now, true
}
