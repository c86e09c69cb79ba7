package scrub

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/core/health"
	"gregor/broker/internal/core/jobs"
	"gregor/broker/internal/core/loglimit"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/config"
	"gregor/internal/protocol"
	"gregor/log"
	"gregor/log/logdir"
	"gregor/log/vfs"
)

// Config is what a Scrubber uses.
type Config struct {
	Replicas *replica.Manager
	Cluster  *cluster.Cache
	// Peers reaches the other replicas. It must not be shared with replication.
	Peers    cluster.Client
	FS       vfs.FS
	Settings func() *config.Server
	Checks   *health.Checks
	Jobs     *jobs.Supervisor
	Logger   *slog.Logger
}

// Scrubber checks and repairs the replicas of one broker.
type Scrubber struct {
	// Rebuild asks for a new copy of a damaged replica, and must not block. It is set before Start, in a cluster.
	Rebuild func(p *replica.Partition, damage error)
	// ReadBackup returns what a backup has in place of some damage. It is set before Start, if there is one.
	ReadBackup func(context.Context, *replica.Partition, log.Damage) ([]byte, error)
	// VerifyRemote checks the objects of a partition in the remote store. It is set before Start, if there is one.
	VerifyRemote func(context.Context, *replica.Partition) ([]protocol.ScrubFinding, error)

	config  Config
	catalog *replica.Catalog
	logger  *slog.Logger

	ctx     context.Context // ends with the stop
	started time.Time
	running sync.WaitGroup
	// These wake the goroutines.
	settingsChanged, suspected, damageChanged, remoteChanged log.Signal
	refetched                                                chan refetch

	readBytes, passes, found, repairs, reindexed atomic.Int64
	finishedMs                                   atomic.Int64 // when the last pass ended

	repairing sync.Mutex
	saving    sync.Mutex

	mu             sync.Mutex
	progress       progress
	suspects       map[*replica.Partition]struct{}
	damaged        map[log.SegmentID]*damagedSegment
	remote         map[logdir.TopicPartition]remoteState
	lastRepair     repairNote
	requests       map[string]*request
	activeRequests int
	failures       loglimit.Limiter
}

// New returns a Scrubber, which notes suspicions from now on and acts on them after Start.
func New(c Config) *Scrubber {
	s := &Scrubber{
		config: c, catalog: c.Replicas.Catalog(), logger: c.Logger,
		settingsChanged: make(log.Signal, 1), suspected: make(log.Signal, 1), damageChanged: make(log.Signal, 1),
		refetched: make(chan refetch, maxRefetches), suspects: map[*replica.Partition]struct{}{},
		damaged: map[log.SegmentID]*damagedSegment{}, requests: map[string]*request{},
		remoteChanged: make(log.Signal, 1), remote: map[logdir.TopicPartition]remoteState{},
	}
	watchAll := func(t *replica.Topic) {
		for _, p := range t.Partitions() {
			s.watch(p)
		}
	}
	c.Replicas.Observe(replica.Observer{
		TopicAdded:     func(t *replica.Topic, _ bool) { watchAll(t) },
		ReplicaChanged: s.watch,
	})
	for _, t := range s.catalog.Unsorted() {
		watchAll(t)
	}
	c.Checks.Add(s.problems)
	c.Checks.Add(s.remoteProblems)
	return s
}

// Start starts the goroutines, and answers the command. It returns the function that stops them.
func (s *Scrubber) Start(questions *relay.Registry) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	s.ctx, s.started = ctx, time.Now()
	relay.AnswerWaiting(questions, protocol.Scrub, s.answer)
	s.running.Go(func() {
		s.loadProgress() // before anything saves it
		s.running.Go(func() { s.runSuspects(ctx) })
		s.running.Go(func() { s.runRetries(ctx) })
		s.running.Go(func() { s.runRemoteRechecks(ctx) })
		s.runPasses(ctx)
	})
	return func() {
		s.mu.Lock() // no request starts a goroutine afterwards
		cancel()
		for _, r := range s.requests {
			r.abandon.Stop()
		}
		s.mu.Unlock()
		s.running.Wait()
	}
}

// SettingsChanged applies the settings in effect.
func (s *Scrubber) SettingsChanged() { s.settingsChanged.Wake() }

// find returns a partition that has a log on this broker, or nil.
func (s *Scrubber) find(topic string, index int32) *replica.Partition {
	if t := s.catalog.ByName(topic); t != nil {
		if p := t.Partition(index); p != nil && p.Log != nil {
			return p
		}
	}
	return nil
}

// checkRange checks the segments of p that hold the offsets from first to below next, and passes each outcome and the
// offset after it to done. A segment that changes meanwhile is checked again.
func (s *Scrubber) checkRange(
	ctx context.Context, p *replica.Partition, first, next int64, pace func(int) error, done func(outcome, int64),
) error {
	for first = max(first, p.Log.LocalStart()); first < next; {
		id := p.Log.SegmentAt(first)
		result, err := s.check(ctx, p, id, log.ScrubOptions{Pace: pace})
		switch {
		case ctx.Err() != nil:
			return ctx.Err()
		case errors.Is(err, log.ErrClosed) || err != nil && p.Log.Err() != nil:
			return err
		case errors.Is(err, log.ErrSegmentChanged):
			continue
		}
		result.failure = err
		first = following(p.Log, id, first, next)
		done(result, first)
	}
	return nil
}

// following returns the base of the segment after id, which was found at offset, or end if there is none below it.
func following(l *log.Log, id log.SegmentID, offset, end int64) int64 {
	// A binary search over the offsets, because a list of all segments for each of them would cost quadratic time.
	low, high := max(offset, id.Base())+1, end
	for low < high {
		if mid := low + (high-low)/2; l.SegmentAt(mid).Base() > id.Base() {
			high = mid
		} else {
			low = mid + 1
		}
	}
	return low
}

// check reads a segment, and repairs or reports what is wrong with it.
func (s *Scrubber) check(
	ctx context.Context, p *replica.Partition, id log.SegmentID, o log.ScrubOptions,
) (outcome, error) {
	repairs, highWatermark := s.repairs.Load(), p.Log.HighWatermark()
	found, err := s.read(ctx, p, id, o)
	if err != nil || len(found.Damage) == 0 && !s.isDamaged(id) {
		return outcome{bytes: id.Size(), reindexed: found.Reindexed != nil}, err
	}
	s.repairing.Lock()
	defer s.repairing.Unlock()
	if s.repairs.Load() != repairs { // the result may be out of date
		if found, err = s.read(ctx, p, id, log.ScrubOptions{Cached: o.Cached}); err != nil {
			return outcome{}, err
		}
	}
	if !o.Cached {
		found.Damage = append(found.Damage, s.unchecked(id, highWatermark, found.Damage)...)
	}
	return s.repair(ctx, p, id, found.Damage), nil
}

// read is Log.Scrub with the counters and the log lines.
func (s *Scrubber) read(
	ctx context.Context, p *replica.Partition, id log.SegmentID, o log.ScrubOptions,
) (log.Scrubbed, error) {
	job := s.config.Jobs.Job(scrubSpec(), "partition", p.ID().String())
	end := job.Begin()
	pace := o.Pace
	o.Pace = func(bytes int) error {
		end() // waiting for the rate is not a stall
		defer func() { end = job.Begin() }()
		s.readBytes.Add(int64(bytes))
		if pace != nil && ctx.Err() == nil {
			return pace(bytes)
		}
		return ctx.Err()
	}
	found, err := p.Log.Scrub(id, o)
	end()
	switch {
	case err == nil && found.Reindexed != nil:
		s.reindexed.Add(1)
		s.logger.Warn("the indexes of a segment were damaged, and have been rebuilt", "partition", p.ID().String(),
			"segment", id.Base(), "error", found.Reindexed)
	case err == nil || ctx.Err() != nil || p.Log.Err() != nil:
	case !errors.Is(err, log.ErrSegmentChanged) && !errors.Is(err, log.ErrClosed):
		s.warn("a segment cannot be checked for damage", "partition", p.ID().String(),
			"segment", id.Base(), "error", err)
	}
	return found, err
}

// warn logs what could otherwise be logged for every segment.
func (s *Scrubber) warn(message string, args ...any) {
	s.mu.Lock()
	allowed := s.failures.Allow()
	s.mu.Unlock()
	if allowed {
		s.logger.Warn(message, args...)
	}
}
