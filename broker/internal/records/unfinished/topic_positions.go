package unfinished

import (
	"context"
	"slices"

	"gregor/broker/internal/coordinator/groupcoord"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/replication/lostend"
	"gregor/broker/internal/replication/replica"
)

// askPositions takes the sorted names of topics, and returns the offsets in them that a coordinator has.
const askPositions = relay.Question[[]string, readerState]("backlog.positions")

func (w *Watcher) answerPositions(ctx context.Context, topics []string) (readerState, error) {
	shards := w.loadedShards()
	wanted := func(p *replica.Partition) bool {
		_, found := slices.BinarySearch(topics, p.Topic.Name)
		return found
	}
	groups := w.readGroups(ctx, func(groupcoord.Summary) bool { return true }, wanted)
	groups = slices.DeleteFunc(groups, func(g groupState) bool { return len(g.Topics) == 0 })
	return readerState{Groups: groups, Shards: shards}, nil
}

// Positions is a lostend.Positions. A broker that fails or does not know the question only makes it incomplete.
func (w *Watcher) Positions(ctx context.Context, topics []string) (found []lostend.Position, complete bool) {
	offsets := w.Catalog.ByName(replica.OffsetsTopic)
	if offsets == nil {
		return nil, true
	}
	replies, _, _ := relay.AskAll(ctx, w.Relay.Self(), askPositions, slices.Sorted(slices.Values(topics)))
	var all readerState
	for _, r := range replies {
		all.Groups = append(all.Groups, r.Value.Groups...)
		all.Shards = append(all.Shards, r.Value.Shards...)
	}
	for _, g := range all.Groups {
		for name := range g.Topics {
			t := w.Catalog.ByName(name)
			if t == nil {
				continue
			}
			for _, at := range g.in(t).Positions {
				if p := t.Partition(at.Partition); p != nil && at.Offset >= 0 {
					found = append(found, lostend.Position{Group: g.ID, TopicPartition: p.ID(), Offset: at.Offset})
				}
			}
		}
	}
	_, unheard := all.complete(len(offsets.Partitions()))
	return found, len(unheard) == 0
}
