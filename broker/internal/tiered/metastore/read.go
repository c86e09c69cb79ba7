package metastore

import (
	"context"
	"fmt"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/coordinator"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/tiered/segments"
)

// Limits of one read from another broker.
const (
	maxCursors = 1000
	pageSize   = 4096 // segments, for all cursors together
)

const readQuestion = relay.Question[[]segments.Cursor, []readResult]("remote.segments.read")

type readResult struct {
	Delta *segments.Delta `json:"delta,omitempty"`
	Error string          `json:"error,omitempty"`
}

// Refresh brings journals up to date, usually with one request to each broker. Each journal keeps its own error.
func (s *Store) Refresh(ctx context.Context, journals []*Journal) {
	if len(journals) == 0 {
		return
	}
	missing := s.runtime.EnsureTopic(ctx)
	live, byBroker := s.config.Self().Cluster(), map[int32][]*Journal{}
	for _, j := range journals {
		switch broker, err := s.runtime.LeaderOf(s.indexOf(j.partition), live); {
		case missing != nil:
			j.fail(missing)
		case err != nil:
			j.fail(err)
		case broker == live.Self:
			j.readHere()
		default:
			byBroker[broker] = append(byBroker[broker], j)
		}
	}
	var brokers sync.WaitGroup
	for broker, waiting := range byBroker {
		brokers.Go(func() { s.readFrom(ctx, broker, waiting) })
	}
	brokers.Wait()
}

func (s *Store) readFrom(ctx context.Context, broker int32, waiting []*Journal) {
	for len(waiting) > 0 {
		cursors := make([]segments.Cursor, min(len(waiting), maxCursors))
		for i := range cursors {
			cursors[i] = waiting[i].cursor()
		}
		results, err := coordinator.Ask(ctx, s.config.Self(), broker, readQuestion, s.serveRead, cursors)
		if err == nil && len(results) != len(cursors) {
			err = fmt.Errorf("broker %d has answered for %d partitions instead of %d", broker, len(results), len(cursors))
		}
		if err != nil {
			for _, j := range waiting {
				j.fail(err)
			}
			return
		}
		for i, result := range results {
			if !waiting[i].merge(cursors[i], result) {
				waiting = append(waiting, waiting[i])
			}
		}
		waiting = waiting[len(results):]
	}
}

func (s *Store) serveRead(_ context.Context, cursors []segments.Cursor) ([]readResult, error) {
	if len(cursors) > maxCursors {
		return nil, kafkaerr.New(kerr.InvalidRequest, "asked for %d partitions, and the limit is %d", len(cursors), maxCursors)
	}
	results, room := make([]readResult, len(cursors)), pageSize
	for i, c := range cursors {
		if set, err := s.read(c.Partition); err != nil {
			results[i].Error = err.Error()
		} else if d := set.Since(c, room); d != nil {
			results[i].Delta, room = d, max(room-len(d.Records), 0)
		}
	}
	return results, nil
}

func (s *Store) read(p segments.Partition) (*segments.Set, error) {
	shard, err := s.shardAt(s.indexOf(p))
	if err != nil {
		return nil, err
	}
	return shard.read(p), nil
}
