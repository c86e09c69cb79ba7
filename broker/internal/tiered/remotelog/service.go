package remotelog

import (
	"cmp"
	"context"
	"sync"
	"sync/atomic"
	"time"

	"gregor/broker/internal/core/jobs"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/core/testhook"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/storage/copier"
	"gregor/broker/internal/storage/maintenance"
	"gregor/broker/internal/tiered/leader"
	"gregor/broker/internal/tiered/metastore"
	"gregor/broker/internal/tiered/objectstore"
	"gregor/broker/internal/tiered/segments"
	"gregor/internal/config"
	"gregor/internal/limits/pacing"
)

const (
	// maxTick is the longest time until a closed segment is noticed. A small disk cannot wait for the task interval.
	maxTick = 500 * time.Millisecond
	// settle is far above the time after which a store's client gives a request up.
	settle = 10 * time.Minute
	// reviewers is how many partitions are reviewed at once. After an election each waits for a commit.
	reviewers = 8
)

// Store is the object store; see owner.Guard.
type Store interface {
	objectstore.Store
	// Outage returns an error while the store cannot be used. It does not block.
	Outage() (since time.Time, err error)
}

// Config is what a Service needs.
type Config struct {
	metastore.Config
	Store       Store
	Current     func() *config.Server // the settings in effect
	Maintenance *maintenance.Manager
	NodeID      int32
	// ReadOnly turns copies and deletions off.
	ReadOnly   bool
	NeededFrom func(segments.Partition) int64 // see leader.Shared
	// CheckpointStarts makes the log start offsets durable.
	CheckpointStarts func() error
	TestHook         testhook.Hook
}

// Service copies and expires the segments of tiered topics.
type Service struct {
	config   Config
	metadata *metastore.Store
	shared   leader.Shared

	// Each kind of work has its queue, so that neither the store nor a coordinator that hangs stops the others.
	reviews, copies, confirmations, deletions, polls, announcements *copier.Queue[*partition]

	partitions    atomic.Pointer[map[*replica.Partition]*partition] // replaced by the plan of reviews
	topicsChanged atomic.Bool
	changed       sync.Map // its keys are the topics that may need topicsChanged
	startsMoved   atomic.Bool
	trackedTopics map[string]bool                                   // the names in partitions; belongs to the plan of reviews
	removers      atomic.Pointer[map[segments.Partition]*partition] // replaced by the plan of deletions
	wasAway       bool                                              // the store was, at the last plan of confirmations
	failures      [steps]atomic.Int64
}

// New returns a service whose coordinator runs. The work on partitions waits for Start.
func New(c Config) *Service {
	s := &Service{config: c, metadata: metastore.Start(c.Config)}
	c.TestHook.Visit(&s.metadata)
	var pacer pacing.Pacer
	s.shared = leader.Shared{
		Store: c.Store, Settle: settle, Broker: c.NodeID, Now: c.Now, Logger: c.Logger, NeededFrom: c.NeededFrom,
		Pace: func(ctx context.Context, wanted int) (int, error) {
			return pacer.Take(ctx, wanted, config.RemoteCopyBytesPerSecond.Of(c.Current()))
		},
	}
	s.partitions.Store(new(map[*replica.Partition]*partition))
	s.removers.Store(new(map[segments.Partition]*partition))
	s.topicsChanged.Store(true)

	type queue = copier.Config[*partition]
	interval := config.RemoteTaskInterval.Of(c.Settings)
	build := func(step int, q queue, workers func() int) *copier.Queue[*partition] {
		q.Interval, q.Workers = cmp.Or(q.Interval, min(interval, maxTick)), workers
		q.Backoff = config.RemoteRetryBackoff.Of(c.Settings)
		q.MaxBackoff = cmp.Or(q.MaxBackoff, config.RemoteRetryBackoffMax.Of(c.Settings))
		q.PlanJob = s.newJob(step, nil)
		q.StepJob = func(p *partition) *jobs.Job { return p.jobs[step] }
		return copier.New(q)
	}
	one := func() int { return 1 }
	s.reviews = build(reviewing, queue{Plan: s.planReviews, Step: s.review, MaxBackoff: time.Second},
		func() int { return reviewers })
	s.copies = build(copying, queue{Plan: s.planCopies, Step: s.copy, Progress: c.Maintenance.CheckLocalRetention},
		func() int { return config.RemoteCopierThreads.Of(c.Current()) })
	s.confirmations = build(confirming,
		queue{Plan: s.planConfirmations, Step: s.confirm, Progress: c.Maintenance.CheckLocalRetention},
		func() int { return config.RemoteCopierThreads.Of(c.Current()) })
	s.deletions = build(deleting, queue{Plan: s.planDeletions, Step: s.delete},
		func() int { return config.RemoteExpirationThreads.Of(c.Current()) })
	s.polls = build(reviewing, queue{Plan: s.poll}, one)
	s.announcements = build(deleting, queue{Plan: s.announce, Interval: min(interval, 10*maxTick)}, one)
	return s
}

func (s *Service) queues() []*copier.Queue[*partition] {
	return []*copier.Queue[*partition]{s.reviews, s.copies, s.confirmations, s.deletions, s.polls, s.announcements}
}

// Start starts the work. Like Register, it does nothing for a nil Service.
func (s *Service) Start() {
	if s == nil {
		return
	}
	for _, q := range s.queues() {
		q.Start()
	}
}

// Stop ends the work. It does not wait long for a store that hangs; the next leader cleans up after such a copy.
func (s *Service) Stop() {
	var stopping sync.WaitGroup
	for _, q := range s.queues() {
		stopping.Go(func() {
			if !q.Stop() {
				s.config.Logger.Warn("tiered storage does not respond, stopping without waiting for it")
			}
		})
	}
	stopping.Wait()
	s.metadata.Stop()
}

// Register lets other brokers use this broker's coordinator.
func (s *Service) Register(r *relay.Registry) {
	if s != nil && s.config.Settings.InCluster() {
		s.metadata.Register(r)
	}
}

// Follow makes the service observe the replicas of this broker.
func (s *Service) Follow(replicas *replica.Manager) {
	changed := func(t *replica.Topic) {
		s.changed.Store(t, nil)
		s.reviews.Check()
	}
	replicas.Observe(s.metadata.Observer())
	replicas.Observe(replica.Observer{
		TopicAdded:        func(t *replica.Topic, _ bool) { changed(t) },
		TopicRemoved:      func(t *replica.Topic, _ bool) { changed(t) },
		PartitionsChanged: changed,
		ConfigChanged:     changed,
		LeadershipChanged: func(p *replica.Partition) { changed(p.Topic) },
		ReplicaChanged:    func(p *replica.Partition) { changed(p.Topic) },
	})
}
