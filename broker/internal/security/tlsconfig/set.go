package tlsconfig

import (
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"gregor/broker/internal/security/certexpiry"
	"gregor/internal/config"
	"gregor/internal/problem"
)

// Set holds the listeners of a broker that use TLS.
type Set struct {
	logger    *slog.Logger
	history   history
	mu        sync.Mutex
	listeners atomic.Pointer[map[string]*Listener] // replaced as a whole, under mu
}

// NewSet returns an empty Set.
func NewSet(logger *slog.Logger) *Set {
	s := &Set{logger: logger}
	s.listeners.Store(new(map[string]*Listener))
	return s
}

// Listener returns the listener of that name, or nil if it does not use TLS.
func (s *Set) Listener(name string) *Listener { return (*s.listeners.Load())[name] }

// Update is a configuration whose stores have been read. It needs no cleanup if it is not committed.
type Update struct {
	set       *Set
	listeners map[string]*Listener
	changed   map[*Listener]*state
}

// Prepare reads the stores of the listeners that are new or have new settings. The other listeners cannot make it
// fail, so a renewal that is half done does not get in the way of an unrelated change. The caller must not let two
// pairs of Prepare and Commit overlap.
func (s *Set) Prepare(conf *config.Server) (*Update, error) {
	u := &Update{set: s, listeners: map[string]*Listener{}, changed: map[*Listener]*state{}}
	for _, wanted := range allSettings(conf) {
		l := s.Listener(wanted.listener)
		if l == nil || !l.current.Load().equal(wanted) {
			peers := new(certexpiry.Peers)
			if l != nil {
				peers = l.current.Load().peers
			}
			next, err := load(wanted, peers)
			if err != nil {
				return nil, err
			}
			if l == nil {
				l = newListener(next)
				err = s.history.check(next)
			} else {
				err = checkChange(l.current.Load(), next)
			}
			if err != nil {
				return nil, err
			}
			u.changed[l] = next
		}
		u.listeners[wanted.listener] = l
	}
	return u, nil
}

// Listener is like Set.Listener after Commit, except that a listener that exists already still has its old settings.
func (u *Update) Listener(name string) *Listener { return u.listeners[name] }

// LogWarnings logs what Commit would warn of, for a check that does not commit.
func (u *Update) LogWarnings() {
	for _, name := range slices.Sorted(maps.Keys(u.listeners)) {
		logWarnings(u.set.logger, name, u.listeners[name].Warnings())
	}
}

// Commit puts the update into effect. Listeners whose settings are the same take renewed files at once, which is how
// Kafka's users ask for a reload.
func (u *Update) Commit() {
	s := u.set
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, l := range u.listeners {
		if next := u.changed[l]; next != nil {
			l.replace(next, s.logger)
		} else {
			_ = l.reload(s.logger) // Reload reports files that cannot be used
		}
	}
	s.listeners.Store(&u.listeners)
	s.history.save(u.listeners)
}

// Problems reports the certificates of the listeners that have expired or soon will.
func (s *Set) Problems(self int32) []problem.Problem {
	listeners := *s.listeners.Load()
	var stores []certexpiry.Stores
	for _, name := range slices.Sorted(maps.Keys(listeners)) {
		stores = append(stores, listeners[name].current.Load().stores)
	}
	return certexpiry.Problems(problem.Broker(self), time.Now(), stores...)
}

// Stats describes one listener.
type Stats struct {
	Listener string
	// Expires is the end of the validity of its certificate.
	Expires time.Time
	// Reloads counts the renewed files that were taken, and ReloadFailures those that were not.
	Reloads, ReloadFailures int64
}

// Stats describes all listeners, sorted by name.
func (s *Set) Stats() []Stats {
	listeners := *s.listeners.Load()
	var all []Stats
	for _, name := range slices.Sorted(maps.Keys(listeners)) {
		l := listeners[name]
		all = append(all, Stats{name, l.Chain()[0].NotAfter, l.reloads.Load(), l.failures.Load()})
	}
	return all
}
