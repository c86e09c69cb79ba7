package replica

import "math"

// FirstUndelivered returns the offset from which nothing may be deleted because records there may still wait for
// delivery, or math.MaxInt64 if the topic does not deliver. Only a leader that has loaded its progress knows better
// than 0. A follower keeps everything until the leader's log start moves.
func (p *Partition) FirstUndelivered() int64 {
	if p.Topic.Config().Delivery.To == "" {
		return math.MaxInt64
	}
	return p.deliveredBelow.Load()
}

// SetFirstUndelivered notes that no record below offset waits for delivery.
func (p *Partition) SetFirstUndelivered(offset int64) { p.deliveredBelow.Store(offset) }
