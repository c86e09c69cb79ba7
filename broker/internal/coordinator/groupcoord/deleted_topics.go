package groupcoord

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"

	"gregor/broker/internal/coordinator/groupcoord/group"
	"gregor/broker/internal/coordinator/shrinkmap"
	"gregor/broker/internal/replication/replica"
)

// A topic is deleted while the controller's request waits, and a failover may be queued behind that. So the deletion
// only marks the groups that have state of the topic, and a goroutine writes their tombstones. A request for a marked
// group writes them first, so that they never remove the offsets of a new topic with the same name.

// deletedTopics holds, by group id, the deleted topics whose state the groups of a shard have yet to remove.
type deletedTopics struct {
	any atomic.Bool // byGroup may have entries, and a goroutine is working through them

	mu      sync.Mutex
	byGroup shrinkmap.Map[string, []*replica.Topic]
}

// add reports whether the caller must start the goroutine.
func (d *deletedTopics) add(t *replica.Topic, ids []string) (first bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, id := range ids {
		d.byGroup.Set(id, append(d.byGroup.Get(id), t))
	}
	return !d.any.Swap(true)
}

func (d *deletedTopics) take(id string) []*replica.Topic {
	d.mu.Lock()
	defer d.mu.Unlock()
	topics := d.byGroup.Get(id)
	d.byGroup.Delete(id)
	return topics
}

// marked returns the groups that are left. If there are none, the goroutine must end.
func (d *deletedTopics) marked() (ids []string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for id := range d.byGroup.All {
		ids = append(ids, id)
	}
	d.any.Store(len(ids) > 0)
	return ids
}

func (c *Coordinator) removeTopic(t *replica.Topic) {
	for _, p := range c.Shards() {
		// A group that is still being loaded looks for deleted topics by itself.
		ids := slices.DeleteFunc(p.topics.Keys(t.Name), func(id string) bool { return p.Slot(id) == nil })
		if len(ids) > 0 && p.deleted.add(t, ids) {
			c.Go(p.runRemovals)
		}
	}
}

// runRemovals also finishes when the broker stops, because the next load could not tell whether an offset without a
// topic id belongs to the deleted topic or to a new one of the same name.
func (p *shard) runRemovals(context.Context) {
	for ids := p.deleted.marked(); len(ids) > 0; ids = p.deleted.marked() {
		for _, id := range ids {
			p.removeMarked(id)
		}
	}
}

// removeMarked removes a group's state of the topics that it is marked for.
func (p *shard) removeMarked(id string) {
	if !p.deleted.any.Load() {
		return
	}
	// The marks are taken under the group's lock, so whoever finds none comes after the tombstones.
	remove := func(m *machine, at group.Instant) (e group.Effects) {
		for _, t := range p.deleted.take(id) {
			e.Add(m.removeTopic(at, t))
		}
		return e
	}
	if s := p.Slot(id); s == nil || !s.Event(remove) {
		p.deleted.take(id)
	}
}

// Event is that of coordinator.Shard, after the removal of deleted topics.
func (p *shard) Event(id string, event func(*machine, group.Instant) group.Effects) {
	p.removeMarked(id)
	p.Shard.Event(id, event)
}

// Read is that of coordinator.Shard, after the removal of deleted topics.
func (p *shard) Read(id string, read func(*machine)) bool {
	p.removeMarked(id)
	return p.Shard.Read(id, read)
}

// removeTopic removes what the group has stored about a topic that was deleted.
func (m *machine) removeTopic(at group.Instant, t *replica.Topic) group.Effects {
	e := m.RemoveTopic(at, t.Name, func(id [16]byte) bool { return replica.SameID(id, t.ID) })
	if g := m.share(); g != nil && m.Err() == nil {
		e.Add(m.update(g.RemoveTopic(at, t.ID)))
	}
	return e
}

// commitTo runs commit, which gives c to the group, for topics that may have been deleted since the request was
// checked. Such a deletion has not marked the group if these are its first offsets of the topic.
func (m *machine) commitTo(
	at group.Instant, topics []*replica.Topic, c *group.Commit, commit func() group.Effects,
) group.Effects {
	for _, t := range topics {
		if t.Deleted() { // its offsets must not replace those of a new topic
			c.Offsets = slices.DeleteFunc(c.Offsets, func(o group.PartitionOffset) bool {
				return o.Topic == t.Name && o.TopicID == t.ID
			})
		}
	}
	e := commit()
	for _, t := range topics {
		if t.Deleted() { // a deletion after this point finds the group in the index
			e.Add(m.removeTopic(at, t))
		}
	}
	return e
}

// CountTopic implements group.TopicCounter.
func (m *machine) CountTopic(topic string, n int) { m.shard.topics.Count(topic, m.ID(), n) }

// indexShareTopics does for a share group what CountTopic does for offsets.
func (m *machine) indexShareTopics() {
	old := m.shareTopics
	m.shareTopics = nil
	if g := m.share(); g != nil {
		for _, t := range g.Topics() {
			m.shareTopics = append(m.shareTopics, t.Name)
			m.CountTopic(t.Name, 1)
		}
	}
	for _, name := range old {
		m.CountTopic(name, -1)
	}
}
