package follower

import (
	"context"
	"log/slog"
	"math"
	"sync"
	"sync/atomic"

	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/core/jobs"
	"gregor/broker/internal/core/peers"
	"gregor/broker/internal/core/topiclock"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/config"
	"gregor/internal/limits/throttle"
	"gregor/log/logdir"
)

// Config is what a Manager needs.
type Config struct {
	NodeID int32
	// BrokerEpoch returns the epoch of this broker's registration.
	BrokerEpoch func() int64
	Cluster     *cluster.Cache
	Dialer      peers.Dialer
	Dirs        *logdir.Set
	DiskAlarm   *replica.DiskAlarm
	// AdmitCopy returns an error if the disk of a partition has no room for size more bytes.
	AdmitCopy func(p *replica.Partition, size int) error
	// StartMoved, if set, is called when a replica has followed the log start of its leader. It must not block.
	StartMoved func(*replica.Partition)
	// CaughtUp, if set, is called when a replica first has all that its leader has committed. It must not block.
	CaughtUp func(*replica.Partition)
	Arbiter  Arbiter
	Keeper   Keeper
	Settings func() *config.Server
	Jobs     *jobs.Supervisor
	Logger   *slog.Logger
}

// Manager assigns the partitions that this broker follows to fetchers. It is safe for concurrent use.
type Manager struct {
	shared shared

	mu         sync.Mutex
	partitions map[logdir.TopicPartition]*partition
	fetchers   map[fetcherID]*assignment
	stopped    bool
}

// shared is what all fetchers use.
type shared struct {
	Config
	switchFetcher func(*partition)
	throttle      *throttle.Throttle
	cutting       topiclock.Table // by partition
	goroutines    sync.WaitGroup
	fetchedBytes  atomic.Int64
	truncations   atomic.Int64
}

// fetcherID names one of the fetchers of a leader.
type fetcherID struct {
	leader, index int32
	backlog       bool // it copies only partitions that are far behind
}

// assignment is a running fetcher.
type assignment struct {
	fetcher    *fetcher
	partitions int
	stop       context.CancelFunc
}

// New returns a manager that follows nothing until its Observer is told of a replica.
func New(c Config) *Manager {
	// The first batch of a response may exceed every limit of the request, and rejecting it would stop its partition.
	c.Dialer.MaxAnswer = math.MaxInt32
	conf := &c.Settings().Replication
	c.Dialer.Timeout = conf.SocketTimeout
	limit := func() int64 { return c.Settings().Replication.FollowerThrottledRate }
	m := &Manager{
		shared:     shared{Config: c, throttle: throttle.New(limit, int(conf.QuotaWindows), conf.QuotaWindow)},
		partitions: map[logdir.TopicPartition]*partition{},
		fetchers:   map[fetcherID]*assignment{},
	}
	m.shared.switchFetcher = m.switchFetcher
	return m
}

// Observer returns the observer that starts and stops the fetching of partitions.
func (m *Manager) Observer() replica.Observer {
	return replica.Observer{ReplicaChanged: m.replicaChanged, TopicRemoved: m.topicRemoved}
}

// Stop ends all fetchers and waits for them.
func (m *Manager) Stop() {
	m.mu.Lock()
	m.stopped = true
	for _, p := range m.partitions {
		m.remove(p)
		m.stopIfUnused(p.fetcher)
	}
	m.mu.Unlock()
	m.shared.goroutines.Wait()
}

func (m *Manager) replicaChanged(r *replica.Partition) {
	l := r.Leadership()
	m.mu.Lock()
	defer m.mu.Unlock()
	old := m.partitions[r.ID()]
	if m.stopped || old != nil && old.follower == l.Follower {
		return
	}
	if old != nil {
		m.remove(old)
		defer m.stopIfUnused(old.fetcher) // last, so that a new epoch of the same leader keeps the connection
	}
	if l.Follower != nil {
		m.add(newPartition(r, l.Follower, l.Epoch, m.fetcherFor(l.Leader, false)))
	}
}

func (m *Manager) topicRemoved(t *replica.Topic, _ bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, r := range t.Partitions() {
		if p := m.partitions[r.ID()]; p != nil && p.Topic == t {
			m.remove(p)
			m.stopIfUnused(p.fetcher)
		}
	}
}

// fetcherFor returns a running fetcher, to which the caller must add a partition.
func (m *Manager) fetcherFor(leader int32, backlog bool) *fetcher {
	id := m.leastLoaded(leader, backlog)
	a := m.fetchers[id]
	if a == nil {
		ctx, stop := context.WithCancel(context.Background())
		f := newFetcher(&m.shared, id)
		m.shared.goroutines.Go(func() { f.run(ctx) })
		a = &assignment{fetcher: f, stop: stop}
		m.fetchers[id] = a
	}
	return a.fetcher
}

func (m *Manager) add(p *partition) {
	m.partitions[p.ID()] = p
	m.fetchers[p.fetcher.id].partitions++
	p.fetcher.inbox.post(event{kind: added, partition: p})
}

// leastLoaded returns the fetcher of a leader that has the fewest partitions. It may not be running yet.
func (m *Manager) leastLoaded(leader int32, backlog bool) fetcherID {
	best, fewest := fetcherID{leader: leader, backlog: backlog}, math.MaxInt
	for index := range m.shared.Settings().Replication.Fetchers {
		id := fetcherID{leader, index, backlog}
		a := m.fetchers[id]
		if a == nil {
			return id
		}
		if a.partitions < fewest {
			best, fewest = id, a.partitions
		}
	}
	return best
}

func (m *Manager) remove(p *partition) {
	delete(m.partitions, p.ID())
	m.fetchers[p.fetcher.id].partitions--
	p.fetcher.inbox.post(event{kind: removed, partition: p})
}

func (m *Manager) stopIfUnused(f *fetcher) {
	if a := m.fetchers[f.id]; a.partitions == 0 {
		a.stop()
		delete(m.fetchers, f.id)
	}
}

// Stats are the numbers of all fetchers.
type Stats struct {
	// MaxLag is the largest distance, in records, from a log's end to the high watermark that its leader sent last.
	MaxLag int64
	// FailedPartitions counts those whose last attempt failed, or whose leader cannot be reached.
	FailedPartitions int
	// Disputed counts those that keep committed records which their leader lacks.
	Disputed int
	// FetchedBytes and Truncations count since the start.
	FetchedBytes int64
	Truncations  int64
}

// Stats returns the current numbers. A nil Manager has only zeros.
func (m *Manager) Stats() Stats {
	if m == nil {
		return Stats{}
	}
	s := Stats{FetchedBytes: m.shared.fetchedBytes.Load(), Truncations: m.shared.truncations.Load()}
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, p := range m.partitions {
		s.MaxLag = max(s.MaxLag, p.leaderHigh.Load()-p.Log.EndOffset())
		if p.failed.Load() || p.fetcher.unreachable.Load() {
			s.FailedPartitions++
		}
		if p.dispute.Load() != nil {
			s.Disputed++
		}
	}
	return s
}
