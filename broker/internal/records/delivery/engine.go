package delivery

import (
	"context"
	"log/slog"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"gregor/broker/internal/coordinator/txncoord"
	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/core/jobs"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/records/delivery/deliverystate"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/storage/committed"
	"gregor/internal/config"
	"gregor/internal/invariants"
)

// The workers share memoryBudget bytes for the records that are due next, but each gets minBudget.
const (
	memoryBudget = 16 << 20
	minBudget    = 64 << 10
)

// Store keeps the progress of each partition. It is a deliverystate.Store.
type Store interface {
	Load(context.Context, deliverystate.Key) (deliverystate.Value, error)
	Save(context.Context, deliverystate.Key, deliverystate.Value) error
	Deleted(ctx context.Context, topic, id string) (bool, error)
}

// Append writes a batch to a partition that this broker leads, and returns once it is committed.
type Append func(context.Context, *replica.Partition, []byte) error

// AllBrokersHave reports whether every broker that might lead a topic has a capability.
type AllBrokersHave func(ctx context.Context, capability, topic string) (bool, error)

// Config is what an Engine needs.
type Config struct {
	Catalog  *replica.Catalog
	Settings func() *config.Server
	Store    Store
	Append   Append
	// Peers reaches the leaders of other partitions, and Self asks them questions with the rights of this broker.
	Peers               cluster.Client
	Self                func() relay.Caller
	AllocateProducerIDs func(context.Context) (first, count int64, err error)
	AllBrokersHave      AllBrokersHave
	// Inspector is Self for the questions that this broker answers. It is called only after Start.
	Inspector func() relay.Caller
	// ObserveLateness, which may be nil, is told how long after its due time each record was committed.
	ObserveLateness func(time.Duration)
	Jobs            *jobs.Supervisor
	Logger          *slog.Logger
	// Now is for timestamps, and Due decides which records are delivered. They differ while clocks disagree.
	Now, Due func() time.Time
}

// Engine runs a worker for each partition that delivers and that this broker leads.
type Engine struct {
	config      Config
	ctx         context.Context // ends with Stop
	cancel      context.CancelFunc
	started     chan struct{}
	running     sync.WaitGroup
	reading     chan struct{} // has an element for each worker that is reading its log
	readers     sync.Pool     // of *committed.Reader
	producerIDs txncoord.ProducerIDs
	largeValue  int          // see sourceRecord.Brief
	holding     atomic.Int64 // the number of workers with waiting records

	mu       sync.Mutex
	workers  map[*replica.Partition]*worker
	counters map[*replica.Topic]*counters
}

// New returns an Engine. It costs nothing until a topic delivers.
func New(c Config) *Engine {
	e := &Engine{
		config:     c,
		started:    make(chan struct{}),
		reading:    make(chan struct{}, max(1, runtime.GOMAXPROCS(0)/2)),
		readers:    sync.Pool{New: func() any { return new(committed.Reader) }},
		largeValue: invariants.Threshold("delayed-value", 1<<10, 16),
		workers:    make(map[*replica.Partition]*worker),
		counters:   make(map[*replica.Topic]*counters),
	}
	e.ctx, e.cancel = context.WithCancel(context.Background())
	return e
}

// Start lets the workers begin. The broker must be able to reach the others.
func (e *Engine) Start() { close(e.started) }

// Stop ends the workers and waits for them. A round in progress is left to the next leader.
func (e *Engine) Stop() {
	e.mu.Lock()
	e.cancel()
	e.mu.Unlock()
	e.running.Wait()
}

// Observer returns the observer that keeps the workers in step with the catalog. Its functions do not block.
func (e *Engine) Observer() replica.Observer {
	return replica.Observer{
		TopicAdded:        func(t *replica.Topic, _ bool) { e.update(t) },
		TopicRemoved:      func(t *replica.Topic, _ bool) { e.update(t) },
		ConfigChanged:     e.update,
		PartitionsChanged: e.update,
		LeadershipChanged: func(p *replica.Partition) {
			if p.Topic.Config().Delivery.To != "" {
				e.update(p.Topic)
			}
		},
	}
}

// update starts and stops the workers of a topic.
func (e *Engine) update(t *replica.Topic) {
	e.mu.Lock()
	defer e.mu.Unlock()
	settings := t.Config().Delivery
	delivers := settings.To != "" && t.Config().Mirror == "" && // the source of a mirror delivers its records
		e.config.Catalog.ByName(t.Name) == t && e.ctx.Err() == nil
	if !delivers && e.counters[t] == nil {
		return
	}
	wanted := func(p *replica.Partition) bool { return delivers && p.Log != nil && p.Leadership().IsLeader }
	for p, w := range e.workers {
		if p.Topic == t && (!wanted(p) || t.Partition(p.Index) != p || w.settings != settings) {
			if waiting := w.currentStatus().Waiting; settings.To == "" && waiting > 0 {
				w.logger.Warn("the topic no longer delivers; its waiting records stay until retention deletes them",
					"waiting", waiting)
			}
			w.cancel()
		}
	}
	if !delivers {
		delete(e.counters, t)
		return
	}
	if e.counters[t] == nil {
		e.counters[t] = new(counters)
	}
	for _, p := range t.Partitions() {
		if wanted(p) && e.workers[p] == nil {
			e.startWorker(p, settings)
		}
	}
}

// startWorker is called with mu held. A worker that has been cancelled is replaced only when it has ended.
func (e *Engine) startWorker(p *replica.Partition, settings config.Delivery) {
	ctx, cancel := context.WithCancel(e.ctx)
	w := &worker{
		engine: e, partition: p, settings: settings, counters: e.counters[p.Topic], cancel: cancel,
		logger: e.config.Logger.With("topic", p.Topic.Name, "partition", p.Index, "to", settings.To),
		job:    e.config.Jobs.Job(deliverySpec(), "topic", p.Topic.Name, "partition", p.Index, "to", settings.To),
	}
	e.workers[p] = w
	e.running.Go(func() {
		select {
		case <-e.started:
			w.run(ctx)
		case <-ctx.Done():
		}
		e.mu.Lock()
		delete(e.workers, p)
		e.mu.Unlock()
		e.update(p.Topic)
	})
}

func (e *Engine) budget() int { return max(minBudget, memoryBudget/int(max(1, e.holding.Load()))) }

func (e *Engine) now() int64 { return e.config.Due().UnixMilli() }
