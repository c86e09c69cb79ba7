package coordinator

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/jobs"
	"gregor/broker/internal/core/loglimit"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/server/turnaway"
	"gregor/log"
)

// Config is what a Runtime needs.
type Config struct {
	Catalog *replica.Catalog
	Jobs    *jobs.Supervisor
	Logger  *slog.Logger
	// Now is the wall clock, for records. Timers do not use it.
	Now func() time.Time
	// Earliest returns how late it is at least. Stored state expires by it.
	Earliest func() time.Time
	// AwaitClock waits briefly for the first comparison of clocks. Nothing is loaded, and so nothing stamped, before
	// it.
	AwaitClock func()
	// CommitTimeout is how long a request waits for the followers of a partition.
	CommitTimeout time.Duration
	// CreateTopic creates a topic, here or through the controller. It succeeds if the topic exists.
	CreateTopic func(context.Context, controller.NewTopic) error
	// PartitionCount reads a topic's number of partitions from the metadata. It returns 0 if there is no such topic.
	PartitionCount func(ctx context.Context, topic string) (int, error)
	// Gate, which may be nil, says whether the clients of a partition are sent to other brokers.
	Gate *turnaway.Gate
	// Barrier may be nil if nothing pauses the coordinators.
	Barrier *Barrier
}

// Loadable is a coordinator's state for one partition: a pointer to a struct that embeds a Shard and can fill it.
type Loadable interface {
	comparable
	StateLog() *Log
	// Load replays the log and returns the number of entries. It gives up as soon as stop reports true.
	Load(ctx context.Context, stop func() bool) (entries int, err error)
	// Unload drops all state, and tells waiting clients to find the coordinator again.
	Unload()
}

// Runtime keeps an S for each partition of an internal topic that this broker leads.
type Runtime[S Loadable] struct {
	config      Config
	topic       controller.NewTopic
	newShard    func(*Log) S
	loop        *loop
	isrWarnings loglimit.Limiter

	current atomic.Pointer[assignment[S]] // nil while the topic is not known

	creationMu sync.Mutex
	creation   *creation // in progress, or nil

	mu       sync.Mutex // guards changes of current, and the queues
	toUnload []S
	toLoad   []S
	changes  log.Signal // wakes the loader
}

// assignment is the topic and the shards that this broker leads. It is replaced as a whole.
type assignment[S any] struct {
	topic *replica.Topic
	// count is the number of partitions that keys hash to, or 0 if not known yet. As in Kafka, it does not change
	// when the topic grows.
	count  int
	shards []S // by partition; nil where this broker is not the leader
}

// New returns a runtime that creates topic when it is first needed. newShard returns an empty shard.
func New[S Loadable](c Config, topic controller.NewTopic, newShard func(*Log) S) *Runtime[S] {
	return &Runtime[S]{config: c, topic: topic, newShard: newShard, loop: newLoop(c.Now), changes: make(log.Signal, 1)}
}

// Start starts the goroutines, which load the partitions that the Observer reports.
func (r *Runtime[S]) Start() {
	r.loop.running.Go(r.loop.run)
	r.loop.running.Go(r.runLoader)
}

// Stop ends the goroutines and waits for them. No pending request is answered afterwards.
func (r *Runtime[S]) Stop() {
	r.loop.cancel()
	r.loop.running.Wait()
}

// Go runs task on a new goroutine, unless the runtime has stopped. The task must return when its context ends.
func (r *Runtime[S]) Go(task func(context.Context)) { r.loop.spawn(func() { task(r.loop.ctx) }) }

// After runs f on the runtime's goroutine once d has passed, unless stop is called first. f must not block.
func (r *Runtime[S]) After(d time.Duration, f func()) (stop func()) {
	t := &timer{tick: f}
	r.loop.schedule(t, r.loop.clock.now()+d)
	return func() { r.loop.unschedule(t) }
}

// Track is like Log.Track, for a write to a partition of any other topic.
func (r *Runtime[S]) Track(p *replica.Partition, w Waiter, a log.Appended) {
	l := &Log{Partition: p, loop: r.loop}
	l.Track(w, 0, a, nil)
}

// Find returns the shard of a key, or nil and NOT_COORDINATOR if this broker does not lead it. A shard that cannot be
// used is returned together with its Err.
func (r *Runtime[S]) Find(key string) (S, *kerr.Error) {
	var none S
	if a := r.current.Load(); a != nil && a.count > 0 {
		if s := a.shard(PartitionForKey(key, a.count)); s != none && !r.config.Gate.Refuses(s.StateLog().Partition) {
			return s, s.StateLog().Err()
		}
	}
	return none, kerr.NotCoordinator
}

// FindForWrite is like Find, for a request that writes. It also fails if CheckMinISR does.
func (r *Runtime[S]) FindForWrite(key string) (S, *kerr.Error) {
	s, err := r.Find(key)
	if err == nil {
		err = r.CheckMinISR(s)
	}
	return s, err
}

// CheckMinISR returns COORDINATOR_NOT_AVAILABLE, as Kafka does, if too few replicas of a shard are in sync to commit a
// write. That error has no message, so the reason is logged.
//
// Only requests are checked. What a machine writes by itself, such as tombstones, is appended and waits.
func (r *Runtime[S]) CheckMinISR(s S) *kerr.Error {
	err := s.StateLog().Partition.CheckMinISR()
	if err == nil {
		return nil
	}
	if r.isrWarnings.Allow() {
		r.config.Logger.Warn("coordinator has too few in-sync replicas, its clients will wait", "error", err)
	}
	return kerr.CoordinatorNotAvailable
}

// ShardOf returns the shard that is stored in p, or nil.
func (r *Runtime[S]) ShardOf(p *replica.Partition) S {
	var none S
	if s := r.current.Load().shard(int(p.Index)); s != none && s.StateLog().Partition == p {
		return s
	}
	return none
}

func (a *assignment[S]) shard(index int) (s S) {
	if a != nil && index < len(a.shards) {
		s = a.shards[index]
	}
	return s
}

// Shards returns the shards that this broker leads, including those that are loading or have failed.
func (r *Runtime[S]) Shards() []S {
	a := r.current.Load()
	if a == nil {
		return nil
	}
	var none S
	return slices.DeleteFunc(slices.Clone(a.shards), func(s S) bool { return s == none || s.StateLog().Resigned() })
}

// Loading returns the number of shards that are still to be loaded or unloaded.
func (r *Runtime[S]) Loading() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	n := len(r.toUnload)
	for _, s := range r.Shards() {
		if s.StateLog().state.Load() == stateLoading {
			n++
		}
	}
	return n
}
