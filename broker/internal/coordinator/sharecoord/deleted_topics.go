package sharecoord

import (
	"context"
	"errors"
	"fmt"

	"gregor/broker/internal/coordinator/sharecoord/sharestate"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/meta"
)

// topicSet is a set of topic ids.
type topicSet map[[16]byte]bool

// Observer returns the runtime's observer, extended to remove the state of deleted topics.
func (c *Coordinator) Observer() replica.Observer {
	o := c.Runtime.Observer()
	dropShards := o.TopicRemoved
	o.TopicRemoved = func(t *replica.Topic, deleted bool) {
		dropShards(t, deleted)
		if deleted {
			for _, p := range c.Shards() {
				p.removeTopic(t.ID)
			}
		}
	}
	return o
}

// removeTopic removes the state of a deleted topic in the background, so that the controller's request does not wait.
func (p *shard) removeTopic(id [16]byte) {
	keys := p.topics.Keys(id)
	if len(keys) == 0 {
		return
	}
	p.c.Go(func(context.Context) {
		for _, key := range keys {
			if s := p.Slot(key); s != nil {
				s.Event(func(m *sharestate.Machine, at sharestate.Instant) sharestate.Effects {
					return m.Handle(at, nil, sharestate.Request{Op: sharestate.OpDelete})
				})
			}
		}
	})
}

// removeDeletedTopics removes, in the background, the state of topics that were deleted before the shard was loaded.
// The catalog cannot tell which those are, because it may lack a topic that another broker has just created.
func (p *shard) removeDeletedTopics() {
	unknown := make(topicSet)
	for _, s := range p.Slots() {
		s.Read(func(m *sharestate.Machine) {
			if id := m.Key().TopicID; p.c.config.Catalog.ByID(id) == nil {
				unknown[id] = true
			}
		})
	}
	if len(unknown) == 0 || p.c.config.Catalog.MayLackTopics() {
		return
	}
	p.c.Go(func(ctx context.Context) {
		p.RetryCleanup(ctx, func(ctx context.Context) error {
			if err := p.c.dropExisting(ctx, unknown); err != nil {
				return err
			}
			for id := range unknown {
				p.removeTopic(id)
			}
			return nil
		})
	})
}

// dropExisting takes the topics that the metadata has out of ids.
func (c *Coordinator) dropExisting(ctx context.Context, ids topicSet) error {
	if shared, ok := c.config.Metadata.(interface{ Sync(context.Context) error }); ok {
		if err := shared.Sync(ctx); err != nil { // this broker's copy of the metadata may lack a new topic
			return fmt.Errorf("listing topics: %w", err)
		}
	}
	names, err := c.config.Metadata.Children(ctx, meta.TopicsPath)
	if err != nil {
		return fmt.Errorf("listing topics: %w", err)
	}
	for _, name := range names {
		data, _, err := c.config.Metadata.Get(ctx, meta.TopicPath(name))
		if errors.Is(err, meta.ErrNoNode) {
			continue
		}
		if err != nil {
			return fmt.Errorf("reading topic %s: %w", name, err)
		}
		topic, err := meta.DecodeTopic(data)
		if err != nil {
			return fmt.Errorf("reading topic %s: %w", name, err)
		}
		delete(ids, topic.ID)
	}
	return nil
}
