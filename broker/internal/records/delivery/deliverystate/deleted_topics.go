package deliverystate

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"gregor/broker/internal/core/controller"
	"gregor/internal/meta"
)

// knows reports whether this broker knows the partition that a key names.
func (s *Store) knows(key Key) bool {
	t := s.config.Catalog.ByName(key.Topic)
	return t != nil && controller.FormatID(t.ID) == key.TopicID && t.Partition(key.Partition) != nil
}

// Deleted reports whether the topic with a name and an id is gone for good. The catalog cannot tell, because it may
// lack a topic that another broker has just created.
func (s *Store) Deleted(ctx context.Context, name, id string) (bool, error) {
	if shared, ok := s.config.Metadata.(interface{ Sync(context.Context) error }); ok {
		if err := shared.Sync(ctx); err != nil { // this broker's copy of the metadata may be behind
			return false, fmt.Errorf("reading topic %s: %w", name, err)
		}
	}
	data, _, err := s.config.Metadata.Get(ctx, meta.TopicPath(name))
	if errors.Is(err, meta.ErrNoNode) {
		return true, nil
	}
	if err != nil {
		return false, fmt.Errorf("reading topic %s: %w", name, err)
	}
	topic, err := meta.DecodeTopic(data)
	if err != nil {
		return false, fmt.Errorf("reading topic %s: %w", name, err)
	}
	return controller.FormatID(topic.ID) != id, nil
}

// removeTopic writes tombstones for a topic's values. If that fails, the next load finds them.
func (p *shard) removeTopic(id string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for key := range p.values {
		if key.TopicID != id {
			continue
		}
		if _, err := p.write(key, nil); err != nil {
			return
		}
		delete(p.values, key)
	}
}

// removeDeletedTopics removes the values of topics that were deleted before the shard was loaded.
func (p *shard) removeDeletedTopics(ctx context.Context) (first error) {
	if p.store.config.Catalog.MayLackTopics() {
		return nil
	}
	unknown := make(map[string]string) // names by id
	p.mu.Lock()
	for key := range p.values {
		if !p.store.knows(key) {
			unknown[key.TopicID] = key.Topic
		}
	}
	p.mu.Unlock()
	for id, name := range unknown {
		deleted, err := p.store.Deleted(ctx, name, id)
		if deleted {
			p.removeTopic(id)
		}
		first = cmp.Or(first, err)
	}
	return first
}
