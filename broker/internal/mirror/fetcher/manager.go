package fetcher

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/loglimit"
	"gregor/broker/internal/core/peers"
	"gregor/broker/internal/mirror/link"
	"gregor/broker/internal/replication/fetchclient"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/protocol/mirrorapi"
	"gregor/internal/protocol/topickey"
	"gregor/log"
	"gregor/log/logdir"
)

const (
	maxBackoff = time.Second
	// checkpointInterval is the least time between two writes of the log start offsets.
	checkpointInterval = time.Second
)

// Config is what a Manager needs.
type Config struct {
	Catalog *replica.Catalog
	Source  func(ctx context.Context, link string) (*link.Source, error)
	Dial    func(s *link.Source, ctx context.Context, address string) (*peers.Conn, error)
	// Sync waits until ReadConfig shows all that was written to the metadata before.
	Sync       func(context.Context) error
	ReadConfig replica.ConfigReader
	// ReadPoint returns the stored point of a topic, and UsesPoints whether all brokers of the cluster obey points.
	ReadPoint  func(ctx context.Context, link, topic string) (link.Point, error)
	UsesPoints func(context.Context) (bool, error)
	// Truncate is logdir.Set.Truncate.
	Truncate func(logdir.TopicPartition, *log.Follower, int64) error
	// Admit returns why the disk takes no more bytes from producers, and NoteAppend is told how a write ended.
	Admit      func(p *replica.Partition, size int) error
	NoteAppend func(error)
	// StartsMoved stores the log start offsets and deletes the segments below them.
	StartsMoved func() error
	// Memory is what all connections together ask for in one fetch each.
	Memory int64
	Logger *slog.Logger
}

// Manager keeps the fetchers in step with the catalog.
type Manager struct {
	config     Config
	ctx        context.Context // ends with Stop
	cancel     context.CancelFunc
	goroutines sync.WaitGroup
	wake       log.Signal
	startMoved atomic.Bool
	holding    atomic.Bool  // checkHolds is due
	connected  atomic.Int64 // fetchers that have a connection
	converting sync.Mutex   // see upConvert
	warnings   loglimit.Limiter
	routers    map[string]*router // by link; belongs to run

	mu               sync.Mutex
	started, running bool
	changed          map[*replica.Topic]struct{}
	topics           map[*replica.Topic][]*partition // by index, nil where another leads; slices are never modified
}

// New returns a Manager, which costs nothing until there is a mirror topic.
func New(c Config) *Manager {
	m := &Manager{
		config:  c,
		wake:    make(log.Signal, 1),
		routers: map[string]*router{},
		changed: map[*replica.Topic]struct{}{},
		topics:  map[*replica.Topic][]*partition{},
	}
	m.ctx, m.cancel = context.WithCancel(context.Background())
	return m
}

// Start lets the copying begin.
func (m *Manager) Start() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.started = true
	m.schedule()
}

// Stop ends all goroutines and waits for them.
func (m *Manager) Stop() {
	m.mu.Lock()
	m.cancel()
	m.mu.Unlock()
	m.goroutines.Wait()
}

// Observer returns the observer of the catalog. Its functions do not block.
func (m *Manager) Observer() replica.Observer {
	return replica.Observer{
		TopicAdded:     func(t *replica.Topic, _ bool) { m.note(t) },
		TopicRemoved:   func(t *replica.Topic, _ bool) { m.note(t) },
		ConfigChanged:  m.note,
		ReplicaChanged: func(p *replica.Partition) { m.note(p.Topic) },
	}
}

func (m *Manager) note(t *replica.Topic) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if known, ok := m.topics[t]; ok || t.Config().Mirror != "" {
		m.changed[t], m.topics[t] = struct{}{}, known
		m.schedule()
	}
}

// schedule is called with mu held.
func (m *Manager) schedule() {
	if m.started && !m.running && len(m.changed) > 0 && m.ctx.Err() == nil {
		m.running = true
		m.goroutines.Go(m.run)
	}
	m.wake.Wake()
}

func (m *Manager) run() {
	var pending []*partition // not yet begun
	var backoff fetchclient.Backoff
	var retry, checkpoint, holds <-chan time.Time
	for {
		select {
		case <-m.wake:
		case <-retry:
		case <-holds:
			holds = nil
			m.checkHolds()
		case <-checkpoint:
			checkpoint = nil
			m.startMoved.Store(false)
			if err := m.config.StartsMoved(); err != nil && m.warnings.Allow() {
				m.config.Logger.Warn("cannot store the log start offsets of mirror topics", "error", err)
			}
		case <-m.ctx.Done():
			return
		}
		for _, t := range m.takeChanged() {
			pending = append(pending, m.update(t)...)
		}
		if pending = m.beginAll(pending); len(pending) > 0 {
			retry = time.After(backoff.Next(time.Now(), maxBackoff))
		} else {
			backoff = fetchclient.Backoff{}
		}
		if checkpoint == nil && m.startMoved.Load() {
			checkpoint = time.After(checkpointInterval)
		}
		if holds == nil && m.holding.Load() {
			holds = time.After(holdInterval)
		}
	}
}

func (m *Manager) takeChanged() []*replica.Topic {
	m.mu.Lock()
	defer m.mu.Unlock()
	defer clear(m.changed)
	return slices.Collect(maps.Keys(m.changed))
}

// update ends the partitions of a topic whose leadership or state has changed, and returns those that replace them.
func (m *Manager) update(t *replica.Topic) (added []*partition) {
	m.mu.Lock()
	before := m.topics[t]
	m.mu.Unlock()
	state, isMirror := link.ParseTopic(t.Config().Mirror)
	isMirror = isMirror && m.config.Catalog.ByName(t.Name) == t
	after := make([]*partition, max(len(before), len(t.Partitions())))
	copy(after, before)
	sums := new(totals)
	if known := cmp.Or(before...); known != nil {
		sums = known.totals
	}
	for i, old := range after {
		local := t.Partition(int32(i))
		leads := isMirror && local != nil && local.CheckLeader() == nil
		if old != nil {
			if leads && old.Partition == local && old.state == state && !errors.Is(old.writer.Err(), log.ErrNotLeader) {
				continue
			}
			m.end(old)
		}
		if after[i] = nil; leads {
			after[i] = openPartition(local, state, old)
		}
		if after[i] != nil {
			after[i].totals, added = sums, append(added, after[i])
		}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.topics[t] = after
	if _, again := m.changed[t]; !isMirror && !again {
		delete(m.topics, t)
	}
	return added
}

func (m *Manager) end(p *partition) {
	p.ended.Store(true)
	p.writer.Close()
	if r := p.router; r != nil {
		r.withdrawals.Add(1)
		if r.partitions--; r.partitions == 0 {
			r.cancel()
			delete(m.routers, r.link)
		}
	}
}

// beginAll acts on the state of each partition, and returns those that must be tried again.
//
// This broker's copy of a state may be older than its leadership, and the topic may have been promoted and written to
// meanwhile. So the state is read again. The writers are already open, and whatever lets a client append voids them.
func (m *Manager) beginAll(pending []*partition) []*partition {
	pending = slices.DeleteFunc(pending, func(p *partition) bool { return p.ended.Load() })
	if len(pending) == 0 {
		return nil
	}
	stored, err := m.readStates(pending)
	fetched := map[*router][]*partition{}
	pending = slices.DeleteFunc(pending, func(p *partition) bool {
		state, ok := stored[p.Topic.Name]
		if !ok {
			p.setReason(fmt.Errorf("cannot read the state of the topic: %w", err))
			return false
		}
		if state.Topic != p.state {
			return false // the notification of the change is on its way
		}
		if err := p.writer.Release(state.released(p)); err != nil {
			p.setReason(fmt.Errorf("cannot search the log for the markers of transactions: %w", err))
			return false
		}
		p.confirm()
		m.noteHold(p)
		switch p.state.State {
		case mirrorapi.Stopping:
			err := m.stop(p, state.point)
			m.config.NoteAppend(err)
			return err == nil
		case mirrorapi.Mirroring:
			p.router = m.routerOf(p.state.Link)
			p.router.partitions++
			fetched[p.router] = append(fetched[p.router], p)
		}
		return true
	})
	for r, partitions := range fetched {
		r.inbox.put(partitions...)
	}
	return pending
}

// storedState is what the metadata says of a topic.
type storedState struct {
	link.Topic
	point      point
	usesPoints bool
}

// released returns the offset below which p holds no commit back.
func (s storedState) released(p *partition) int64 {
	if !s.usesPoints || len(s.point.ends) == 0 {
		return p.Log.EndOffset()
	}
	return link.OffsetOf(s.point.ends, p.Index)
}

// readStates returns the current states of the partitions' topics, and why any are missing.
func (m *Manager) readStates(partitions []*partition) (map[string]storedState, error) {
	ctx, cancel := context.WithTimeout(m.ctx, responseTimeout)
	defer cancel()
	if err := m.config.Sync(ctx); err != nil {
		return nil, err
	}
	usesPoints, failure := m.config.UsesPoints(ctx)
	if failure != nil {
		return nil, failure
	}
	names := topicNames(slices.Values(partitions))
	read, errs := make([]storedState, len(names)), make([]error, len(names))
	_ = controller.InParallel(len(names), func(i int) error {
		read[i], errs[i] = m.readState(ctx, names[i])
		read[i].usesPoints = usesPoints
		return nil // one topic must not hold up the others
	})
	states := make(map[string]storedState, len(names))
	for i, name := range names {
		if errs[i] != nil {
			failure = errs[i]
		} else {
			states[name] = read[i]
		}
	}
	return states, failure
}

// readState reads the point after the keys, so that it is the last one if the topic is stopping.
func (m *Manager) readState(ctx context.Context, name string) (s storedState, _ error) {
	keys, err := m.config.ReadConfig(ctx, name)
	if err != nil {
		return s, err
	}
	var isMirror bool
	if s.Topic, isMirror = link.ParseTopic(keys[topickey.Mirror]); !isMirror {
		return s, nil
	}
	stored, err := m.config.ReadPoint(ctx, s.Link, name)
	s.point = pointOf(stored)
	return s, err
}

func (m *Manager) routerOf(name string) *router {
	if m.routers[name] == nil {
		ctx, cancel := context.WithCancel(m.ctx)
		r := &router{manager: m, link: name, cancel: cancel, inbox: newQueue[*partition]()}
		m.routers[name] = r
		m.goroutines.Go(func() { r.run(ctx) })
	}
	return m.routers[name]
}
