package liveness

import (
	"context"
	"log/slog"
	"net"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/core/dialing"
	"gregor/broker/internal/core/diskwatch"
	"gregor/broker/internal/core/peers"
	"gregor/broker/internal/replication/replica"
)

// State is what this broker thinks of another.
type State int32

// The states. Silent and Down end with the next response, or with a new registration; but see lapses.
const (
	Healthy State = iota
	Silent        // no response for Config.Timeout: paused, cut off either way, or its machine is gone
	Down          // the connection has ended and the listener refuses: the process is gone
)

func (s State) String() string { return [...]string{"healthy", "silent", "down"}[s] }

const (
	ticksPerTimeout      = 10
	heartbeatsPerTimeout = 4
	// startGrace is added to the timeout until a broker first responds. Brokers register before they serve, and Apache
	// Kafka even before it listens.
	startGrace = 10 * time.Second
	// neededInterval is how often Config.Needed is called without a Refresh.
	neededInterval = 5 * time.Second
)

// Config is what a Monitor uses.
type Config struct {
	Cluster *cluster.Cache
	// Listener is inter.broker.listener.name.
	Listener string
	// Security is that of the listener; nil is PLAINTEXT.
	Security *peers.Security
	// CertificateExpiry returns when this broker's certificate expires. It is needed with TLS.
	CertificateExpiry func() time.Time
	// Timeout is gregor.broker.heartbeat.timeout.ms.
	Timeout time.Duration
	// Needed reports whether any partition has several replicas. Otherwise nobody could take over from a failed broker,
	// and no heartbeats are sent.
	Needed func() bool
	// Disks are those of this broker, and may be nil.
	Disks *diskwatch.FS
	// Leads, which may be nil, is LeadsWithFollowers.
	Leads func(broker int32) bool
	// TurnAway is told whether clients should be sent to other brokers. It is needed with Disks.
	TurnAway func(reason string, holds bool)
	// Dial opens a connection; nil means that of a net.Dialer.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
	// Expect is dialing.Pool.Expect. If it is nil, any broker at the address may answer the heartbeats.
	Expect func(broker int32) *dialing.Peer
	Logger *slog.Logger
}

// AnyReplicated reports whether a partition of the catalog has several replicas.
func AnyReplicated(catalog *replica.Catalog) bool {
	return catalog.Any(func(t *replica.Topic) bool { return slices.ContainsFunc(t.Partitions(), isReplicated) })
}

func isReplicated(p *replica.Partition) bool { return len(p.Leadership().Replicas) > 1 }

// Observer returns the observer that starts the heartbeats as soon as a partition needs them.
func (m *Monitor) Observer() replica.Observer {
	refreshFor := func(partitions ...*replica.Partition) {
		if slices.ContainsFunc(partitions, isReplicated) {
			m.Refresh()
		}
	}
	return replica.Observer{
		TopicAdded:     func(t *replica.Topic, _ bool) { refreshFor(t.Partitions()...) },
		ReplicaChanged: func(p *replica.Partition) { refreshFor(p) },
	}
}

// Monitor watches the other brokers. A nil Monitor is valid and suspects nobody.
type Monitor struct {
	conf      Config
	watched   atomic.Pointer[map[int32]*watch]           // replaced as a whole
	troubled  atomic.Pointer[map[int32]diskwatch.Report] // replaced as a whole, under mu
	unreached atomic.Pointer[map[int32][]int32]          // the same
	refresh   chan struct{}
	stop      func()
	running   sync.WaitGroup

	pauses     pauses
	standstill standstill

	// See outdated.go.
	replaced       atomic.Pointer[[]byte]
	handingOver    atomic.Bool
	replaceableFor int // ticks
	turnsAway      bool

	mu          sync.Mutex
	subscribers []func()
	lapses      map[int32]lapses // they outlive registrations
}

// New returns a monitor that has not started, or nil if the timeout is 0.
func New(c Config) *Monitor {
	if c.Timeout <= 0 {
		return nil
	}
	if c.Dial == nil {
		c.Dial = new(net.Dialer).DialContext
	}
	m := &Monitor{conf: c, refresh: make(chan struct{}, 1), stop: func() {}}
	m.watched.Store(new(map[int32]*watch))
	m.unreached.Store(new(map[int32][]int32))
	m.troubled.Store(new(map[int32]diskwatch.Report))
	m.lapses = map[int32]lapses{}
	m.pauses.silent = map[int32]bool{}
	m.pauses.holds.Store(&map[int32]pauseHold{})
	if c.Disks != nil {
		c.Disks.OnChange(m.storageChanged)
	}
	return m
}

// Start starts the heartbeats.
func (m *Monitor) Start() {
	if m == nil {
		return
	}
	ctx, cancel := context.WithCancel(context.Background())
	m.stop = cancel
	m.running.Go(func() { m.run(ctx) })
}

// Stop ends the heartbeats. No subscriber is called after it returns.
func (m *Monitor) Stop() {
	if m != nil {
		m.stop()
		m.running.Wait()
	}
}

// State returns the state of a broker's current registration. A broker that is not watched is Healthy.
func (m *Monitor) State(id int32) State {
	if m == nil {
		return Healthy
	}
	switch w := m.current(id); {
	case w == nil:
		return Healthy
	case w.state() == Healthy && m.missesThisBroker(w):
		return Silent // it cannot fetch from this broker
	default:
		return w.state()
	}
}

// current returns the watch of a broker's current registration, or nil.
func (m *Monitor) current(id int32) *watch {
	w := (*m.watched.Load())[id]
	if w == nil || w.state() == Healthy && !m.missesThisBroker(w) {
		return w
	}
	s := m.conf.Cluster.Snapshot()
	if i, live := s.Find(id); live && m.registrationOf(&s.Brokers[i]) != w.registration {
		return nil // it has registered again since the last tick
	}
	return w
}

// Subscribe adds a function to call after any broker's state or storage has changed, or its registration has ended. It
// must not block.
func (m *Monitor) Subscribe(changed func()) {
	if m == nil {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.subscribers = append(m.subscribers, changed)
}

// Refresh tells the monitor that heartbeats may have become necessary. It does not block.
func (m *Monitor) Refresh() {
	if m == nil {
		return
	}
	select {
	case m.refresh <- struct{}{}:
	default:
	}
}

func (m *Monitor) run(ctx context.Context) {
	for ctx.Err() == nil {
		if m.conf.Needed() || m.turnsAway || m.conf.Disks.Report().Faulty() {
			m.watchFor(ctx, neededInterval)
			continue
		}
		m.follow(ctx, nil)
		m.noteReplaced()
		m.sharePaces()
		select {
		case <-ctx.Done():
		case <-m.refresh:
		case <-time.After(neededInterval):
		}
	}
}

// watchFor follows the list of brokers and counts their silence for about d.
func (m *Monitor) watchFor(ctx context.Context, d time.Duration) {
	tick := m.conf.Timeout / ticksPerTimeout
	timer := time.NewTimer(tick)
	defer timer.Stop()
	defer m.standstill.expect(time.Time{})
	var followed *cluster.Snapshot
	for ; d > 0; d -= tick {
		began := time.Now()
		m.standstill.expect(began.Add(m.conf.Timeout / 2))
		if s := m.conf.Cluster.Snapshot(); s != followed || m.watchesUnregistered(s) {
			m.follow(ctx, s)
			followed = s
		}
		timer.Reset(tick)
		select {
		case <-ctx.Done():
			return
		case <-timer.C:
		}
		m.countSilence(tick, time.Since(began))
		m.noteReplaced()
		m.sharePaces()
		m.turnAwayIfOutdated()
	}
}

func (m *Monitor) watchesUnregistered(s *cluster.Snapshot) bool {
	for id := range *m.watched.Load() {
		if !s.IsLive(id) {
			return true
		}
	}
	return false
}

// follow watches the other brokers of s, or none if s is nil. A broker that has lost its registration is watched on
// while it reports a fault of its disks or loses large packets, so that health can name the cause.
func (m *Monitor) follow(ctx context.Context, s *cluster.Snapshot) {
	before, after := *m.watched.Load(), map[int32]*watch{}
	for _, r := range m.registrations(s) {
		if w := before[r.id]; w != nil && w.registration == r {
			after[r.id] = w
			continue
		}
		w := &watch{registration: r}
		w.allow(m.conf.Timeout + startGrace)
		if old := before[r.id]; old != nil {
			w.report.Store(old.report.Load()) // a new controller sees new epochs, but the same disks
			w.inheritContact(old, m.conf.Timeout)
		}
		after[r.id] = w
	}
	for id, w := range before {
		if s != nil && after[id] == nil && (w.stalled() || w.padding.unanswered()) {
			after[id] = w
		}
	}
	m.watched.Store(&after)
	for id, w := range before {
		if after[id] != w {
			w.cancel()
			m.forget(w)
		}
	}
	for id, w := range after {
		if before[id] != w {
			ctx, cancel := context.WithCancel(ctx)
			w.cancel = cancel
			m.running.Go(func() { m.probe(ctx, w) })
		}
	}
}

// registrations returns the other brokers of s that have an endpoint for this one.
func (m *Monitor) registrations(s *cluster.Snapshot) (found []registration) {
	if s == nil {
		return nil
	}
	for i := range s.Brokers {
		if r := m.registrationOf(&s.Brokers[i]); r.address != "" && r.id != s.Self {
			found = append(found, r)
		}
	}
	return found
}

// registrationOf leaves the address empty if b has no endpoint for this broker.
func (m *Monitor) registrationOf(b *cluster.Broker) registration {
	r := registration{id: b.ID, epoch: b.Epoch}
	dialer := peers.Dialer{Listener: m.conf.Listener, AsBroker: true, Security: m.conf.Security}
	if e, err := dialer.Endpoint(b.Node.Endpoints); err == nil {
		r.host, r.port = e.Host, e.Port
		r.address = net.JoinHostPort(e.Host, strconv.Itoa(int(e.Port)))
	}
	return r
}

// forget ends the suspicion of a registration that is no longer watched, and the suspicions that it has reported.
func (m *Monitor) forget(w *watch) {
	m.mu.Lock()
	live := m.conf.Cluster.Snapshot()
	unreached, _ := w.reach.Load().news(live.Self)
	subscribers, suspected := m.subscribers, w.state() != Healthy || len(unreached) > 0
	w.forgotten = true
	m.collectTroubledLocked()
	m.collectUnreachedLocked()
	m.mu.Unlock()
	if suspected || !live.IsLive(w.id) {
		notify(subscribers)
	}
}

// setState tells the subscribers only when all of the watches have the next state.
func (m *Monitor) setState(next State, watches ...*watch) {
	changed := map[*watch]State{}
	m.mu.Lock()
	subscribers := m.subscribers
	for _, w := range watches {
		before := w.state()
		m.setStateLocked(next, w)
		if w.state() != before {
			changed[w] = w.state()
		}
	}
	m.mu.Unlock()
	if len(changed) == 0 {
		return
	}
	notify(subscribers) // first, because the log may be on a slow disk
	for w, state := range changed {
		m.logState(w, state)
	}
}

func (m *Monitor) setStateLocked(next State, w *watch) {
	// A response may have arrived since the tick was counted.
	if w.forgotten || next == Silent && w.patience.Load() >= 0 {
		return
	}
	if next != Healthy {
		m.pauses.silent[w.id] = next == Silent
	} else if m.staysSilentLocked(w.id) {
		next = Silent
	}
	w.current.Store(int32(next))
}

func (m *Monitor) logState(w *watch, state State) {
	logger := m.conf.Logger.With("broker", w.id, "address", w.address)
	switch state {
	case Healthy:
		logger.Info("broker responds again")
	case Silent:
		logger.Warn("broker does not respond to heartbeats", "gregor.broker.heartbeat.timeout.ms",
			m.conf.Timeout.Milliseconds())
	case Down:
		logger.Warn("broker is down: its listener refuses connections")
	}
}

func notify(subscribers []func()) {
	for _, changed := range subscribers {
		changed()
	}
}
