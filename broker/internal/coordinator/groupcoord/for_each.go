package groupcoord

import (
	"iter"

	"gregor/broker/internal/coordinator/groupcoord/group"
)

// Summary is what groups of all kinds have in common.
type Summary struct {
	ID           string
	Type         string // classic, consumer, share or streams
	ProtocolType string // empty for a group that only stores offsets
	State        string
	Members      int
}

// Offsets are the committed offsets of a group.
type Offsets = iter.Seq2[group.Partition, group.Offset]

// ForEach calls visit for every loaded group, under the group's lock. The offsets are valid only during the call.
func (c *Coordinator) ForEach(visit func(Summary, Offsets)) {
	for _, p := range c.Shards() {
		if p.Err() != nil {
			continue
		}
		for _, s := range p.Slots() {
			s.Read(func(m *machine) { visit(m.summary(), m.AllCommitted) })
		}
	}
}
