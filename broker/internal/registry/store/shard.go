package store

import (
	"cmp"
	"context"
	"sync/atomic"
	"time"

	"gregor/broker/internal/coordinator"
	"gregor/broker/internal/core/jobs"
	"gregor/broker/internal/core/loglimit"
	"gregor/broker/internal/registry/model"
	"gregor/broker/internal/storage/committed"
	"gregor/internal/meta"
	"gregor/log/batch"
)

const (
	// followInterval is far below the time for which compaction keeps a tombstone.
	followInterval = 5 * time.Second
)

// Shard is the View while this broker leads the topic's partition.
type Shard struct {
	*coordinator.Log
	store    *Store
	state    *model.State
	warnings loglimit.Limiter
	unloaded chan struct{}

	writing lock
	ids     IDs

	reading lock
	applied atomic.Int64 // the offset after the last record in state
}

func (s *Store) newShard(l *coordinator.Log) *Shard {
	state := model.NewState()
	shard := &Shard{
		Log: l, store: s, state: state, unloaded: make(chan struct{}),
		writing: newLock(), ids: s.newIDs(state), reading: newLock(),
	}
	s.runtime.Go(shard.follow)
	return shard
}

// State implements View.
func (s *Shard) State() *model.State { return s.state }

// Load implements coordinator.Loadable.
func (s *Shard) Load(_ context.Context, stop func() bool) (int, error) {
	err := s.read(stop)
	s.store.runtime.Go(func(ctx context.Context) { _ = s.saveIDs(ctx) }) // follow tries again
	return s.state.Stats().Schemas, cmp.Or(err, s.Partition.Log.Err())
}

// Unload implements coordinator.Loadable.
func (s *Shard) Unload() { close(s.unloaded) }

// read applies the committed records that are not applied yet.
func (s *Shard) read(stop func() bool) error {
	stored := s.Partition.Log
	span := committed.Span{From: max(s.applied.Load(), stored.StartOffset()), To: stored.HighWatermark()}
	var reader committed.Reader
	var r batch.Record
	reader.Forward(stored, span, committed.ReadUncommitted) // as other registries read it
	for reader.NextBatch() {
		if stop() {
			return context.Canceled
		}
		for reader.NextRecord(&r) {
			err := s.state.Apply(r.Offset, r.Timestamp, model.Record{Key: r.Key, Value: r.Value})
			if err != nil && s.warnings.Allow() {
				s.store.config.Logger.Warn("the schema registry skips a record", "topic", topic, "offset", r.Offset,
					"reason", err)
			}
			s.applied.Store(r.Offset + 1)
		}
	}
	if err := reader.Err(); err != nil {
		return err
	}
	s.applied.Store(max(span.From, span.To))
	return nil
}

func (s *Shard) catchUp(ctx context.Context) error {
	if s.applied.Load() >= s.Partition.Log.HighWatermark() {
		return nil
	}
	if err := s.reading.acquire(ctx); err != nil {
		return err
	}
	defer s.reading.release()
	if err := s.read(func() bool { return ctx.Err() != nil }); err != nil {
		return unavailable("%s cannot be read: %v", topic, err)
	}
	return nil
}

// follow applies what a mirror appends while no request comes, and saves its ids.
func (s *Shard) follow(ctx context.Context) {
	job := s.Job(jobs.Spec{
		Symptom: "the schema registry cannot read its topic or save its ids", Fix: jobs.FixMetadata, Quiet: jobs.LocalGrace,
	})
	ticker := time.NewTicker(followInterval)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-s.unloaded:
			return
		case <-ticker.C:
		}
		if s.Err() != nil {
			continue
		}
		_ = job.Do(ctx, func(ctx context.Context) error {
			if err := s.catchUp(ctx); err != nil {
				return err
			}
			return s.saveIDs(ctx)
		})
	}
}

// saveIDs retires the ids that another registry or an older gregor has given out.
func (s *Shard) saveIDs(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, followInterval)
	defer cancel()
	if err := s.writing.acquire(ctx); err != nil {
		return err
	}
	defer s.writing.release()
	return s.ids.retireAll(ctx, s.state)
}

// Confirm implements View.
func (s *Shard) Confirm(ctx context.Context) error {
	if !s.store.config.Settings.InCluster() {
		return nil
	}
	data, _, err := s.store.readCurrent(ctx, meta.PartitionStatePath(topic, 0))
	if err != nil {
		return err
	}
	current, unreadable := meta.DecodePartitionState(data)
	if epoch, lost := s.Epoch(); unreadable != nil || lost != nil || current.LeaderEpoch != epoch {
		return moving()
	}
	return nil
}
