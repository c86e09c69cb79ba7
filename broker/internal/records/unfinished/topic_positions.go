package unfinished

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/coordinator/groupcoord"
	"gregor/broker/internal/coordinator/sharecoord/sharestate"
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
	groups := w.readGroups(ctx, func(groupcoord.Summary) bool { return true }, wanted, true)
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
					found = append(found, lostend.Position{
						Group: g.ID, Share: g.Type == shareType, TopicPartition: p.ID(), Offset: at.Offset,
					})
				}
			}
		}
	}
	_, unheard := all.complete(len(offsets.Partitions()))
	return found, len(unheard) == 0
}

// Reached is Positions for the partitions that this broker is about to lead. A share group finishes records out of
// order, so its position is the end of all that it has state for, which only the partition's leader may read.
func (w *Watcher) Reached(ctx context.Context, topics []string) (found []lostend.Position, complete bool) {
	found, complete = w.Positions(ctx, topics)
	type result struct {
		index int
		state sharestate.State
		err   *kerr.Error
	}
	results, reads := make(chan result, len(found)), 0
	for i, at := range found {
		t := w.Catalog.ByName(at.Topic)
		if !at.Share || t == nil || t.Partition(at.Partition) == nil {
			continue
		}
		if lead := t.Partition(at.Partition).Leadership(); lead.Leader == w.NodeID && !lead.IsLeader {
			reads++
			key := sharestate.Key{Group: at.Group, TopicID: t.ID, Partition: at.Partition}
			w.ShareState.Read(key, lead.Epoch, func(s sharestate.State, err *kerr.Error) { results <- result{i, s, err} })
		}
	}
	ctx, cancel := context.WithTimeout(ctx, peerTimeout)
	defer cancel()
	for range reads {
		select {
		case <-ctx.Done():
			return found, false
		case r := <-results:
			complete = complete && r.err == nil
			for _, b := range r.state.Batches {
				found[r.index].Offset = max(found[r.index].Offset, b.Last+1)
			}
		}
	}
	return found, complete
}
