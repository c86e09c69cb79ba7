package group

import (
	"cmp"
	"math"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/coordinator/groupcoord/grouphistory"
	"gregor/internal/invariants"
)

// Delete removes an empty group with its offsets (DeleteGroups). The answer's Err says why not.
func (g *Store) Delete(at Instant, w Waiter) Effects {
	s := step{Instant: at}
	if err := cmp.Or(g.Err(), g.membership.CheckDelete()); err != nil {
		s.done(w, err)
	} else {
		g.dissolve(&s, Removal{Request: w})
	}
	return s.Effects
}

// dissolve writes tombstones for all there is; the group is gone when they are durable.
func (g *Store) dissolve(s *step, r Removal) {
	all := g.known()
	r.Group, r.Partitions = true, all
	records := append(g.tombstones(all), g.membership.BeginDelete()...)
	if len(records) == 0 {
		g.membership.Deleted()
		s.finishRemoval(r, nil)
		return
	}
	seq := g.seq + 1
	g.deleting = true
	g.write(s, records, func(s *step, err *kerr.Error) {
		g.deleting = false
		g.removed(seq, all, err)
		if err == nil {
			g.clear()
			g.history = grouphistory.Log{}
			g.membership.Deleted()
		}
		s.finishRemoval(r, err)
	})
}

// known lists the partitions with offsets, of open transactions too.
func (g *Store) known() []Partition {
	all := slices.Collect(g.AllUnstable)
	for topic := range g.offsets {
		all = g.appendPartitions(all, topic)
	}
	return distinct(all)
}

// knownIn is known for one topic.
func (g *Store) knownIn(topic string) []Partition {
	all := g.appendPartitions(nil, topic)
	for p := range g.AllUnstable {
		if p.Topic == topic {
			all = append(all, p)
		}
	}
	return distinct(all)
}

func (g *Store) appendPartitions(all []Partition, topic string) []Partition {
	for n := range g.offsets[topic] {
		all = append(all, Partition{topic, n})
	}
	return all
}

// distinct sorts partitions in place and removes the repeated ones.
func distinct(partitions []Partition) []Partition {
	sortPartitions(partitions)
	return slices.Compact(partitions)
}

// CheckOffsetDelete says if offsets may be deleted at all (OffsetDelete), nil if so.
func (g *Group) CheckOffsetDelete() *kerr.Error {
	switch {
	case g.Err() != nil:
		return g.Err()
	case g.state == Dead:
		return kerr.GroupIDNotFound
	case g.state != Empty && g.protocolType != consumerType:
		return kerr.NonEmptyGroup
	}
	return nil
}

// Subscribed reports if the members use a topic, whose offsets must not be deleted then.
func (g *Group) Subscribed(topic string) bool { return g.subscribed(topic) }

// DeleteOffsets removes committed offsets. Those that are not there are no error.
func (g *Store) DeleteOffsets(at Instant, w Waiter, partitions []Partition) Effects {
	s := step{Instant: at}
	if err := g.Err(); err != nil {
		s.done(w, err)
		return s.Effects
	}
	unknown := func(p Partition) bool { return g.offsets[p.Topic][p.Number] == nil && !g.Unstable(p) }
	there := slices.DeleteFunc(slices.Clone(partitions), unknown)
	g.removeOffsets(&s, Removal{Request: w, Partitions: distinct(there)})
	return s.Effects
}

// RemoveTopic removes the offsets of a deleted topic: those for whose topic id deleted returns true. Readers stop
// seeing them at once, because a deletion is final whether or not the tombstones become durable.
func (g *Store) RemoveTopic(at Instant, topic string, deleted func(id [16]byte) bool) Effects {
	var gone []Partition
	for _, p := range g.knownIn(topic) {
		e := g.offsets[topic][p.Number]
		if !g.hasOtherTopic(p, deleted) {
			gone = append(gone, p)
		} else if e.visible() && deleted(e.stored.TopicID) {
			e.firstValid = e.place + 1 // a tombstone would also remove the offset that is about to replace this one
		}
	}
	s := step{Instant: at}
	next := g.seq + 1
	if !g.deleting {
		g.removeOffsets(&s, Removal{Partitions: gone})
	}
	for _, p := range gone {
		if e := g.offsets[topic][p.Number]; e != nil {
			e.firstValid = next
		}
	}
	return s.Effects
}

// hasOtherTopic reports whether a partition has an offset, durable or not, of a topic that is not deleted.
func (g *Store) hasOtherTopic(p Partition, deleted func(id [16]byte) bool) bool {
	if e := g.offsets[p.Topic][p.Number]; e != nil {
		if o, ok := e.latest(); ok && !deleted(o.TopicID) {
			return true
		}
	}
	for _, offsets := range g.txns {
		if slices.ContainsFunc(offsets[p], func(o txnOffset) bool { return !deleted(o.offset.TopicID) }) {
			return true
		}
	}
	return false
}

// AllTopics calls yield with the topic's name and id for each offset that is visible or in an open transaction, until
// that returns false.
func (g *Store) AllTopics(yield func(name string, id [16]byte) bool) {
	for p, o := range g.AllCommitted {
		if !yield(p.Topic, o.TopicID) {
			return
		}
	}
	for _, offsets := range g.txns {
		for p, list := range offsets {
			if !yield(p.Topic, list[len(list)-1].offset.TopicID) {
				return
			}
		}
	}
}

func (g *Store) removeOffsets(s *step, r Removal) {
	if len(r.Partitions) == 0 {
		s.done(r.Request, nil)
		return
	}
	seq := g.seq + 1
	g.write(s, g.tombstones(r.Partitions), func(s *step, err *kerr.Error) {
		g.removed(seq, r.Partitions, err)
		s.finishRemoval(r, err)
	})
}

// finishRemoval answers the request of a removal, and reports the removal unless it has failed.
func (s *step) finishRemoval(r Removal, err *kerr.Error) {
	if err == nil {
		s.Removals = append(s.Removals, r)
	}
	s.done(r.Request, StoreError(err))
}

// Expire removes offsets that were kept long enough, in the partitions for which mayExpire returns true, and the group
// when nothing is left of it (KIP-211).
func (g *Store) Expire(at Instant, mayExpire func(Partition) bool) Effects {
	s := step{Instant: at}
	if g.deleting {
		return s.Effects
	}
	var old []Partition
	for p, expiry := range g.AllExpiries {
		if at.Wall >= expiry && mayExpire(p) {
			old = append(old, p)
		}
	}
	if invariants.Enabled {
		g.checkStoredCount()
	}
	if len(old) == g.stored && len(g.txns) == 0 && g.membership.Abandoned() && !g.Writing() {
		g.dissolve(&s, Removal{Expired: true})
		return s.Effects
	}
	sortPartitions(old)
	g.removeOffsets(&s, Removal{Expired: true, Partitions: old})
	return s.Effects
}

// AllExpiries calls yield with the time from which Expire removes each offset, in milliseconds since 1970, until that
// returns false. It leaves out the offsets that are in use.
func (g *Store) AllExpiries(yield func(Partition, int64) bool) {
	for topic, parts := range g.offsets {
		end, ok := g.retentionEnd(topic)
		if !ok {
			continue
		}
		for n, e := range parts {
			p, expiry := Partition{topic, n}, end
			if e.stored.Expires >= 0 {
				expiry = e.stored.Expires
			}
			if e.newest == 0 && !g.Unstable(p) && !yield(p, expiry) {
				return
			}
		}
	}
}

// retentionEnd returns when the offsets of a topic expire. It reports false while they must not.
//
// Any commit shows that the topic is in use, even if the group has no members. So the latest one counts for all
// partitions, and a consumer that assigns them to itself keeps its place in those that are quiet.
func (g *Store) retentionEnd(topic string) (int64, bool) {
	var committed int64
	for _, e := range g.offsets[topic] {
		committed = max(committed, e.stored.Committed)
	}
	start, ok := g.membership.RetentionStart(topic, committed)
	retention := g.conf.Retention.Milliseconds()
	// Old clients choose the time of a commit, so the sum could overflow.
	return min(max(start, committed), math.MaxInt64-retention) + retention, ok
}
