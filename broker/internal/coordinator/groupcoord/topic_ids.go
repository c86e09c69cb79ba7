package groupcoord

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/coordinator/groupcoord/group"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/meta"
	"gregor/log/batch"
)

// A topic can be deleted and created again without a coordinator hearing of it, as during a failover. So each offset is
// stored with the id of its topic. The catalog can only raise the suspicion that an id is outdated, because it may be
// behind itself. The metadata decides.

// topicIDHeader is the record header with the 16 bytes of an offset's topic id. Kafka 4 has the id in version 4 of the
// value, but Kafka 2.8 and Burrow cannot read that version.
const topicIDHeader = "gregor.topic.id"

// topicIDOf returns the topic id of an offset's record, or zero if it has none.
func topicIDOf(rec *batch.Record) (id [16]byte) {
	for h := range rec.Headers.All() {
		if h.Key == topicIDHeader && len(h.Value) == len(id) {
			return [16]byte(h.Value)
		}
	}
	return id
}

// topicRef is the topic that an offset was committed for.
type topicRef struct {
	name string
	id   [16]byte // zero if it is not known
}

func topicsOf(g *group.Store) map[topicRef]bool {
	topics := make(map[topicRef]bool)
	for name, id := range g.AllTopics {
		topics[topicRef{name, id}] = true
	}
	return topics
}

// storedTopic is what the metadata has under a name.
type storedTopic struct {
	exists bool
	id     [16]byte
}

func (t storedTopic) is(id [16]byte) bool { return t.exists && replica.SameID(t.id, id) }

// storedTopics caches readTopic by name. It is valid only for offsets that were committed before it was filled.
type storedTopics map[string]storedTopic

// readTopic reads a topic from the metadata, after catching up with the other brokers.
func (c *Coordinator) readTopic(ctx context.Context, name string) (storedTopic, error) {
	count, err := c.config.PartitionCount(ctx, name)
	if err != nil || count == 0 {
		return storedTopic{}, err
	}
	data, _, err := c.config.Metadata.Get(ctx, meta.TopicPath(name))
	if err != nil {
		return storedTopic{}, fmt.Errorf("reading topic %s: %w", name, err)
	}
	node, err := meta.DecodeTopic(data)
	if err != nil {
		return storedTopic{}, fmt.Errorf("reading topic %s: %w", name, err)
	}
	return storedTopic{exists: true, id: node.ID}, nil
}

// isDeleted reports whether the metadata has no topic of that name, or another one.
func (c *Coordinator) isDeleted(ctx context.Context, t topicRef, cache storedTopics) (deleted bool, err error) {
	if c.config.Catalog.MayLackTopics() {
		return false, nil // newer metadata may bring the topic back
	}
	stored, cached := cache[t.name]
	if !cached {
		if stored, err = c.readTopic(ctx, t.name); err != nil {
			return false, err
		}
		cache[t.name] = stored
	}
	return !stored.is(t.id), nil
}

// removeOffsetsOf removes the offsets that have exactly the name and id of one of the topics.
func (m *machine) removeOffsetsOf(at group.Instant, topics []topicRef) (e group.Effects) {
	for _, t := range topics {
		e.Add(m.RemoveTopic(at, t.name, func(id [16]byte) bool { return id == t.id }))
	}
	return e
}

// replacedTopics returns the topics of the group's offsets whose names have other ids in the catalog.
func (m *machine) replacedTopics() (replaced []topicRef) {
	for t := range topicsOf(m.Store) {
		if known := m.shard.c.config.Catalog.ByName(t.name); known != nil && !replica.SameID(known.ID, t.id) {
			replaced = append(replaced, t)
		}
	}
	return replaced
}

// removeReplaced removes a group's offsets of topics whose names are used again, before they are fetched. It returns
// a retriable error if the metadata cannot tell, because both a wrong offset and a missing one can skip records.
func (p *shard) removeReplaced(ctx context.Context, id string) *kerr.Error {
	version := p.c.topics.version() + 1
	var suspects []topicRef
	p.Read(id, func(m *machine) {
		if m.checkedTopics == version {
			return
		}
		if suspects = m.replacedTopics(); len(suspects) == 0 {
			m.checkedTopics = version
		}
	})
	if len(suspects) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, p.c.config.Settings.OffsetsCommitTimeout)
	defer cancel()
	var deleted []topicRef
	cache := make(storedTopics)
	for _, t := range suspects {
		gone, err := p.c.isDeleted(ctx, t, cache)
		if err != nil {
			return kerr.CoordinatorLoadInProgress
		}
		if gone {
			deleted = append(deleted, t)
		}
	}
	if s := p.Slot(id); s != nil {
		s.Event(func(m *machine, at group.Instant) group.Effects {
			m.checkedTopics = version
			return m.removeOffsetsOf(at, deleted)
		})
	}
	return nil
}
