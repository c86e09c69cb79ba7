package maintenance

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"gregor/broker/internal/core/jobs"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/config"
	"gregor/log"
	"gregor/log/logdir"
)

// Manager runs the background work on the logs of a broker. Its notifications never block, and may come before Start.
type Manager struct {
	catalog  *replica.Catalog
	dirs     *logdir.Set
	settings func() *config.Server
	logger   *slog.Logger
	now      func() time.Time

	policies       *policies
	keepers        []Keeper
	groups         Groups
	witness        Witness
	copied         func(*replica.Partition) int64 // nil without a remote store
	confirming     func(*replica.Partition) bool
	cleaner        *cleaner
	checks         checks
	schedules      schedules
	trims          trims
	topicsChanged  signal
	retentionDue   signal
	checkNow       request
	altered        sync.Map // its keys are the topics that wait for a check of their own
	alteredDue     signal
	localDue       signal // segments were copied to the remote store
	sweepDue       signal // segments were deleted outside a check
	retentionBegun atomic.Bool
	retention      *jobs.Job
	sweeping       *jobs.Job
	ticks          *jobs.Job

	started chan struct{}
	cancel  context.CancelFunc // nil before Start
	running sync.WaitGroup
}

// New returns a manager that is not started yet. now is the wall clock.
func New(
	catalog *replica.Catalog, settings func() *config.Server, supervisor *jobs.Supervisor, logger *slog.Logger,
	now func() time.Time,
) *Manager {
	shared := &policies{settings: settings}
	sweepDue := newSignal()
	return &Manager{
		catalog: catalog, settings: settings, logger: logger, now: now, policies: shared,
		retention:     supervisor.Job(retentionSpec()),
		sweeping:      supervisor.Job(sweepSpec()),
		ticks:         supervisor.Job(jobs.Spec{Symptom: "logs are not synced by flush.ms", Fix: jobs.FixDisk}),
		topicsChanged: newSignal(),
		retentionDue:  newSignal(),
		checkNow:      make(request),
		alteredDue:    newSignal(),
		localDue:      newSignal(),
		sweepDue:      sweepDue,
		trims: trims{
			changed: newSignal(), visitNow: make(request), job: supervisor.Job(trimSpec()), supervisor: supervisor,
			all:     make(map[*replica.Partition]*trimmed),
			settled: make(map[*replica.Partition]logStart),
			budgets: make(map[string]*copyBudget),
		},
		started: make(chan struct{}),
		cleaner: &cleaner{
			catalog: catalog, settings: settings, logger: logger, now: now, policies: shared,
			supervisor: supervisor,
			jobs:       make(map[*replica.Partition]*jobs.Job),
			failures:   make(map[*replica.Partition]int),
			changed:    newSignal(),
			sweepDue:   sweepDue,
			partitions: make(map[*replica.Partition]cleaningState),
		},
	}
}

// Start starts the goroutines. They write their checkpoints to dirs.
func (m *Manager) Start(dirs *logdir.Set) {
	ctx, cancel := context.WithCancel(context.Background())
	m.dirs, m.cleaner.dirs, m.cancel = dirs, dirs, cancel
	m.schedules.start(dirs.Partitions())
	close(m.started)
	m.running.Go(func() { m.runTicks(ctx) })
	m.running.Go(func() { m.runRetention(ctx) })
	m.running.Go(func() { m.runTrims(ctx) })
	if m.settings().Cleaner.Enable {
		m.running.Go(func() { m.cleaner.run(ctx) })
	}
}

// Started is closed by Start.
func (m *Manager) Started() <-chan struct{} { return m.started }

// Stop ends the goroutines and waits for them. It does nothing before Start.
func (m *Manager) Stop() {
	if m.cancel != nil {
		m.cancel()
		m.running.Wait()
	}
}

// TopicsChanged makes the flush.ms of new topics take effect.
func (m *Manager) TopicsChanged() { m.topicsChanged.notify() }

// TopicAdded is TopicsChanged for one topic, and also plans the first run of its gregor.retention.schedule. It
// does not bring the first check forward, because a start adds every topic.
func (m *Manager) TopicAdded(t *replica.Topic) {
	if needsTicks(t.Config(), maxTickInterval) {
		m.TopicsChanged()
	}
	if t.Config().RetentionSchedule != "" {
		m.RepeatCheck()
	}
}

// TopicConfigChanged makes a change of the overrides of one topic take effect.
func (m *Manager) TopicConfigChanged(t *replica.Topic) {
	if t.HasOrHad(func(c *config.Topic) bool { return needsTicks(c, maxTickInterval) }) {
		m.TopicsChanged()
	}
	m.CheckRetentionOf(t)
}

// CheckRetentionOf is CheckRetention for one topic. It checks the others only if that topic's retention needs it.
func (m *Manager) CheckRetentionOf(t *replica.Topic) {
	if t.HasOrHad(needsFullCheck) || m.checks.failed() {
		m.CheckRetention()
		return
	}
	m.altered.Store(t, nil)
	m.alteredDue.notify()
}

// ConfigChanged makes a change of broker settings take effect. It does not bring the first check forward, because a
// node of a cluster reads its own settings and those of the other nodes after every start.
func (m *Manager) ConfigChanged() {
	m.TopicsChanged()
	m.RepeatCheck()
	m.cleaner.changed.notify()
}

// CheckRetention starts a retention check without waiting for the next interval.
func (m *Manager) CheckRetention() { m.retentionDue.notify() }

// CleanerStats returns the counters of compaction.
func (m *Manager) CleanerStats() CleanerStats { return m.cleaner.snapshot() }

// Repaired lets compaction continue with a log that it has found damaged.
func (m *Manager) Repaired(p *replica.Partition) {
	c := m.cleaner
	c.mu.Lock()
	defer c.mu.Unlock()
	for known, s := range c.partitions { // a replica that was suspended is another Partition with the same log
		if known.Log == p.Log && s.damage != nil {
			s.damage, s.failure = nil, nil
			c.partitions[known] = s
			c.stats.Damaged--
			c.jobOf(known).Forget()
		}
	}
}

// signal wakes a goroutine. Notifications that arrive while it is busy are merged into one.
type signal chan struct{}

func newSignal() signal { return make(signal, 1) }

func (s signal) notify() {
	select {
	case s <- struct{}{}:
	default:
	}
}

// request asks a goroutine for a round of its work. The goroutine closes the channel that it receives when it is done.
type request chan chan struct{}

// await returns when the round has ended, and at the latest after patience. It asks urgent every second whether to
// return earlier.
func (r request) await(ctx context.Context, patience time.Duration, urgent func() bool) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for done := make(chan struct{}); ; {
		select {
		case r <- done:
			r = nil // it is asked only once
		case <-done:
			return
		case <-ctx.Done():
			return
		case <-tick.C:
			if urgent() {
				return
			}
		}
	}
}

// forEachLog calls do for every partition that has a local log, until ctx ends.
func forEachLog(ctx context.Context, catalog *replica.Catalog, do func(*replica.Partition)) {
	forEachLogOf(ctx, catalog.All(), do)
}

func forEachLogOf(ctx context.Context, topics []*replica.Topic, do func(*replica.Partition)) {
	for _, t := range topics {
		for _, p := range t.Partitions() {
			if ctx.Err() != nil {
				return
			}
			if p.Log != nil {
				do(p)
			}
		}
	}
}

// gone reports whether p belongs to a deleted topic, or has been replaced.
func gone(p *replica.Partition) bool { return p.Topic.Deleted() || p.Topic.Partition(p.Index) != p }

// interrupted reports whether work ended because its log was closed or went offline, or because the broker stops.
func interrupted(err error) bool {
	return errors.Is(err, log.ErrClosed) || errors.Is(err, log.ErrOffline) || errors.Is(err, context.Canceled)
}
