package metastore

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"gregor/broker/internal/coordinator"
	"gregor/broker/internal/core/metanode"
	"gregor/broker/internal/core/metatree"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/tiered/segments"
	"gregor/internal/meta"
)

// The controller leaves a tombstone for tiered storage when it deletes a topic, and removes it once every coordinator
// has marked its partitions of that topic. The coordinators then delete the objects, so no replica needs to be running.
// A topic that the metadata merely lacks keeps its segments.

// deleteQuestion makes the coordinator of a partition of the internal topic act on the tombstones.
const deleteQuestion = relay.Question[int32, struct{}]("remote.segments.deleted")

// AnnounceDeletions passes deleted topics on to the coordinators, if this broker is the controller.
func (s *Store) AnnounceDeletions(ctx context.Context) error {
	live := s.config.Self().Cluster()
	if live.Controller != live.Self || s.config.Catalog.ByName(replica.RemoteMetadataTopic) == nil {
		return nil
	}
	deleted, err := s.deletedTopics(ctx)
	if len(deleted) == 0 {
		return err
	}
	// A broker that has neither led a partition of the internal topic nor used a Journal has yet to learn its size.
	err = s.runtime.EnsureTopic(ctx)
	count := s.runtime.PartitionCount()
	if count == 0 { // no coordinator would be asked, so the tombstones must stay
		return unavailable(err)
	}
	silent := map[int32]bool{}
	for index := range int32(count) {
		broker, failure := s.runtime.LeaderOf(index, live)
		if failure == nil && !silent[broker] {
			_, failure = coordinator.Ask(ctx, s.config.Self(), broker, deleteQuestion, s.serveDelete, index)
			_, silent[broker] = errors.AsType[relay.Unreachable](failure)
		}
		err = cmp.Or(err, unavailable(failure))
	}
	for i := 0; i < len(deleted) && err == nil; i++ {
		err = deleted[i].Remove(ctx, s.config.Metadata, metanode.TieredStorage)
	}
	return err
}

// deletedTopics returns the tombstones whose topics have left the metadata. Until then a deletion can be revoked.
func (s *Store) deletedTopics(ctx context.Context) (deleted []metanode.Tombstone, err error) {
	all, err := metanode.Tombstones(ctx, s.config.Metadata, metanode.TieredStorage)
	for _, t := range all {
		data, _, err := s.config.Metadata.Get(ctx, meta.TopicPath(t.Topic))
		if err != nil && !errors.Is(err, meta.ErrNoNode) {
			return nil, err
		}
		if node, unreadable := meta.DecodeTopic(data); err != nil || unreadable == nil && node.ID != t.ID {
			deleted = append(deleted, t)
		}
	}
	return deleted, err
}

// serveDelete reads the tombstones itself, so that a request alone can delete nothing.
func (s *Store) serveDelete(ctx context.Context, index int32) (none struct{}, err error) {
	shard, err := s.shardAt(index)
	if err == nil {
		err = metatree.Sync(ctx, s.config.Metadata)
	}
	if err != nil {
		return none, err
	}
	deleted, err := s.deletedTopics(ctx)
	if err != nil {
		return none, err
	}
	end, err := shard.markDeleted(deleted)
	if err != nil {
		return none, err
	}
	return none, shard.await(ctx, end)
}

func (p *shard) markDeleted(topics []metanode.Tombstone) (end int64, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for key, e := range p.entries {
		if e.latest.Deleted || !slices.Contains(topics, metanode.Tombstone{Topic: key.Topic, ID: key.TopicID}) {
			continue
		}
		marked := p.store.stamp(key.Deleting(segments.DeletionMarked), p.Partition.Leadership().Leader)
		started := marked
		started.Deletion = segments.DeletionStarted
		if _, err := p.record([]segments.Record{marked, started}); err != nil {
			return 0, err
		}
	}
	return p.Partition.Log.EndOffset(), nil
}

// Deleted returns the partitions of deleted topics whose segments this broker has to remove.
func (s *Store) Deleted() (deleted []segments.Partition) {
	for _, p := range s.runtime.Shards() {
		if p.Err() != nil {
			continue
		}
		p.mu.Lock()
		for key := range p.entries {
			if p.entryOf(key).committed.Deleted {
				deleted = append(deleted, key)
			}
		}
		p.mu.Unlock()
	}
	return deleted
}

// Loaded reports whether every partition of the internal topic has a coordinator, and this broker has loaded its own.
// Otherwise the results of Deleted on all brokers together may be incomplete.
func (s *Store) Loaded() bool {
	live := s.config.Self().Cluster()
	for index := range int32(s.runtime.PartitionCount()) {
		broker, err := s.runtime.LeaderOf(index, live)
		if err == nil && broker == live.Self {
			_, err = s.shardAt(index)
		}
		if err != nil {
			return false
		}
	}
	return true
}
