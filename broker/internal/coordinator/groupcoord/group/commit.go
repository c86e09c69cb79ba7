package group

import (
	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/coordinator/groupcoord/grouphistory"
)

// entry is the offset of one partition.
type entry struct {
	stored Offset // durable
	has    bool   // there is a stored one
	place  uint64 // of the stored one's record in the log: later ones have larger numbers
	// Offsets with a place below firstValid belong to a deleted topic. They are hidden even without a tombstone.
	firstValid uint64

	progress grouphistory.Tracker // of the stored ones

	// What was appended and is not known to be durable; newest 0 says that there is nothing.
	newest uint64 // write that it is in
	next   Offset
	gone   bool // it is a tombstone
}

// visible reports whether readers get the stored offset.
func (e *entry) visible() bool { return e != nil && e.has && e.place >= e.firstValid }

// Commit is an OffsetCommit. It is answered when it is durable.
func (g *Store) Commit(at Instant, w Waiter, c *Commit) Effects {
	s := step{Instant: at}
	if err := g.admit(at, c, false); err != nil {
		s.done(w, err)
		return s.Effects
	}
	if len(c.Offsets) == 0 {
		s.done(w, nil)
		return s.Effects
	}
	offsets, foreign := append([]PartitionOffset(nil), c.Offsets...), c.Foreign
	seq := g.write(&s, g.commitRecords(offsets), func(s *step, err *kerr.Error) {
		g.committed(s.seq, offsets, foreign, err)
		s.done(w, commitError(err))
	})
	for i := range offsets {
		e := g.entry(offsets[i].Partition)
		e.newest, e.next, e.gone = seq, offsets[i].Offset, false
	}
	return s.Effects
}

func (g *Store) commitRecords(offsets []PartitionOffset) []Record {
	records := make([]Record, len(offsets))
	for i := range offsets {
		o := &offsets[i]
		records[i] = g.offsetRecord(o.Partition, &o.Offset)
	}
	return records
}

// admit returns why a commit is rejected, or nil.
func (g *Store) admit(at Instant, c *Commit, transactional bool) *kerr.Error {
	if err := g.Err(); err != nil {
		return err
	}
	return g.membership.AdmitCommit(at, c, transactional)
}

// commitError is what a client is told when its offsets could not be stored.
func commitError(err *kerr.Error) *kerr.Error {
	switch err {
	case nil:
		return nil
	case kerr.MessageTooLarge, kerr.RecordListTooLarge, kerr.InvalidFetchSize:
		return kerr.InvalidCommitOffsetSize
	}
	return StoreError(err)
}

// committed makes offsets visible, or forgets them.
func (g *Store) committed(seq uint64, offsets []PartitionOffset, foreign bool, err *kerr.Error) {
	for i := range offsets {
		p := offsets[i].Partition
		e := g.entry(p)
		if err == nil {
			g.place(p, offsets[i].Offset, seq, foreign)
		}
		g.settle(p, e, seq)
	}
	g.vanish(err != nil)
}

// tombstones removes offsets: at once for later events, and for readers when it is durable.
func (g *Store) tombstones(partitions []Partition) []Record {
	records := make([]Record, len(partitions))
	for i, p := range partitions {
		records[i] = Record{Key: offsetKey(g.id, p)}
		e := g.entry(p)
		e.newest, e.gone = g.seq+1, true
	}
	return records
}

// removed makes the removal of offsets visible, or takes it back.
func (g *Store) removed(seq uint64, partitions []Partition, err *kerr.Error) {
	for _, p := range partitions {
		e := g.entry(p)
		if err == nil {
			g.bury(p, seq)
		}
		if err == nil && e.has && e.place < seq {
			e.has = false
			g.stored--
		}
		g.settle(p, e, seq)
	}
}

// settle ends the flight of a write for one entry.
func (g *Store) settle(p Partition, e *entry, seq uint64) {
	if e.newest == seq {
		e.newest, e.next = 0, Offset{}
	}
	if e.newest == 0 && !e.has {
		delete(g.offsets[p.Topic], p.Number)
		if len(g.offsets[p.Topic]) == 0 {
			delete(g.offsets, p.Topic)
			g.countTopic(p.Topic, -1)
		}
	}
}

// vanish tells the membership if commits that did not take effect were all that the group had.
func (g *Store) vanish(undone bool) {
	if undone && !g.hasOffsets() && !g.Writing() {
		g.membership.CommitsUndone()
	}
}

// entry finds or makes the entry of a partition.
func (g *Store) entry(p Partition) *entry {
	parts := g.offsets[p.Topic]
	if parts == nil {
		parts = make(map[int32]*entry)
		g.offsets[p.Topic] = parts
		g.countTopic(p.Topic, 1)
	}
	e := parts[p.Number]
	if e == nil {
		e = new(entry)
		parts[p.Number] = e
	}
	return e
}

// Committed is the durable offset of a partition.
func (g *Store) Committed(p Partition) (Offset, bool) {
	e := g.offsets[p.Topic][p.Number]
	if !e.visible() {
		return Offset{}, false
	}
	return e.stored, true
}

// Progress tells how the durable offset of a partition has moved, for the broker's own use.
func (g *Store) Progress(p Partition) grouphistory.Tracker {
	if e := g.offsets[p.Topic][p.Number]; e.visible() {
		return e.progress
	}
	return grouphistory.Tracker{}
}

// AllCommitted calls yield with every durable offset, in no order, until that returns false.
func (g *Store) AllCommitted(yield func(Partition, Offset) bool) {
	for topic, parts := range g.offsets {
		for n, e := range parts {
			if e.visible() && !yield(Partition{topic, n}, e.stored) {
				return
			}
		}
	}
}
