package groups

import "gregor/broker/group"

// ForEach calls visit for every loaded group, under the group's lock. visit must not change or keep the group.
func (c *Coordinator) ForEach(visit func(*group.Group)) {
	for _, p := range c.Shards() {
		if p.Err() != nil {
			continue
		}
		for _, s := range p.Slots() {
			s.Read(visit)
		}
	}
}
