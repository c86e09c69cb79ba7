package store

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/coordinator"
	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/core/metatree"
	"gregor/broker/internal/registry/model"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/config"
	"gregor/internal/meta"
)

var (
	// ErrUnavailable means that nothing was changed, and that the same or another broker may soon answer.
	ErrUnavailable = errors.New("the schema registry is not available")
	// ErrUncertain means that the leadership ended while a change was in flight.
	ErrUncertain = errors.New("the leader of " + topic + " has changed, and the change may or may not be stored")
)

const topic = replica.SchemasTopic

// Config is what a Store needs.
type Config struct {
	coordinator.Config
	Settings *config.Server
	Cluster  *cluster.Cache
	Metadata meta.Tree
}

// Store follows the leadership of the topic. It is safe for concurrent use.
type Store struct {
	config  Config
	runtime *coordinator.Runtime[*Shard]
	absent  absent

	syncing  lock
	syncedAt time.Time // when the last successful sync began
}

// View is the state for one request, and the means to change it.
type View interface {
	State() *model.State
	// Change runs plan while nothing else changes, and returns when its records are committed and applied.
	Change(ctx context.Context, plan func(IDs) ([]model.Record, error)) error
	// Confirm returns nil if no other broker had a newer state when it was called.
	Confirm(ctx context.Context) error
}

// Start returns a running Store. Its topic is created by the first change.
func Start(c Config) *Store {
	s := &Store{config: c, syncing: newLock()}
	s.absent = absent{s, model.NewState()}
	c.Gate = nil // requests are forwarded to the leader, so there is no client to send elsewhere
	s.runtime = coordinator.New(c.Config, coordinator.Definition(topic, c.Settings), s.newShard)
	s.runtime.Start()
	return s
}

// Observer returns the observer that follows the topic.
func (s *Store) Observer() replica.Observer { return s.runtime.Observer() }

// Stop ends the goroutines and waits for them.
func (s *Store) Stop() { s.runtime.Stop() }

// Leader returns the broker that has the state. While there is no topic, that is each broker itself.
func (s *Store) Leader() (int32, error) {
	live := s.config.Cluster.Snapshot()
	t := s.config.Catalog.ByName(topic)
	if t == nil {
		return live.Self, nil
	}
	if p := t.Partition(0); p != nil {
		if m := p.Metadata(live); m.Err == nil {
			return m.Leader, nil
		}
	}
	return replica.NoLeader, unavailable("%s has no leader; start a broker that has a replica of it", topic)
}

// View returns the state with all that is committed, if this broker has it.
func (s *Store) View(ctx context.Context) (View, error) {
	if s.config.Catalog.ByName(topic) == nil {
		return &s.absent, s.absent.check(ctx)
	}
	switch shard, code := s.runtime.Find(""); { // the empty key is in partition 0
	case code == nil:
		return shard, shard.catchUp(ctx)
	case code == kerr.CoordinatorLoadInProgress:
		return nil, unavailable("%s is being loaded, or waits for its replicas", topic)
	case shard != nil && !shard.Resigned():
		return nil, unavailable("%s could not be loaded; the log of its leader says why", topic)
	}
	return nil, moving()
}

// Loaded returns the state without waiting. It is empty unless this broker has loaded it.
func (s *Store) Loaded() *model.State {
	if shard, code := s.runtime.Find(""); code == nil {
		return shard.state
	}
	return s.absent.State()
}

// Stats returns the sizes of the state. It reports false unless this broker has loaded it.
func (s *Store) Stats() (model.Stats, bool) {
	if shard, code := s.runtime.Find(""); code == nil {
		return shard.state.Stats(), true
	}
	return model.Stats{}, false
}

// readCurrent reads a node as it was at some time after the call. Its version is -1 if it does not exist. Concurrent
// callers share a sync, since any client can cause one.
func (s *Store) readCurrent(ctx context.Context, path string) (data []byte, version int32, err error) {
	called := time.Now()
	if err = s.syncing.acquire(ctx); err == nil {
		if began := time.Now(); !s.syncedAt.After(called) {
			if err = metatree.Sync(ctx, s.config.Metadata); err == nil {
				s.syncedAt = began
			}
		}
		s.syncing.release()
	}
	if err == nil {
		data, version, err = s.config.Metadata.Get(ctx, path)
	}
	switch {
	case errors.Is(err, meta.ErrNoNode):
		return nil, -1, nil
	case err != nil:
		return nil, 0, unavailable("the cluster's metadata cannot be read: %v", err)
	}
	return data, version, nil
}

func unavailable(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ErrUnavailable, fmt.Sprintf(format, args...))
}

func moving() error { return unavailable("the leader of %s is changing", topic) }

// lock is a mutex that a request can stop waiting for.
type lock chan struct{}

func newLock() lock { return make(lock, 1) }

func (l lock) acquire(ctx context.Context) error {
	select {
	case l <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (l lock) release() { <-l }
