package dynconfig

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"

	"gregor/broker/internal/core/configsync"
	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/filewatch"
	"gregor/broker/internal/core/jobs"
	"gregor/broker/internal/security/protection"
	"gregor/broker/internal/server/listeners"
	"gregor/internal/admin/consequence"
	"gregor/internal/config"
)

// Manager owns the configuration of one broker.
type Manager struct {
	listeners *listeners.Set
	secrets   *filewatch.Watcher
	guard     *protection.Guard
	logger    *slog.Logger
	current   atomic.Pointer[config.Server]

	mu          sync.Mutex
	control     *controller.Controller // nil before Load
	nodeID      int32
	logged      dynamic // the dynamic settings as of the last change that was logged
	subscribers []func(*config.Server)
}

// New returns a Manager that has only the static settings until Load.
func New(
	static *config.Server, bound *listeners.Set, guard *protection.Guard, supervisor *jobs.Supervisor, logger *slog.Logger,
) *Manager {
	m := &Manager{listeners: bound, guard: guard, logger: logger, secrets: filewatch.New(supervisor)}
	m.current.Store(static)
	m.secrets.Add(m.passwords()) // first, because the other files may need them
	m.secrets.Add(bound.TLS().Source())
	m.secrets.Add(m.logins())
	return m
}

// Current returns the settings in effect, which must not be modified. It never waits.
func (m *Manager) Current() *config.Server { return m.current.Load() }

// SetStatic replaces the settings that New was given. It is called before any dynamic settings are read.
func (m *Manager) SetStatic(static *config.Server) { m.current.Store(static) }

// Subscribe calls apply with the current settings, and again after each change. Calls do not overlap.
func (m *Manager) Subscribe(apply func(*config.Server)) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.subscribers = append(m.subscribers, apply)
	apply(m.Current())
}

// OnChange is like Subscribe without the first call, for a part that has read Current by itself.
func (m *Manager) OnChange(changed func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.subscribers = append(m.subscribers, func(*config.Server) { changed() })
}

// Load applies the stored dynamic settings. It is called once, before the logs and the listeners are opened.
func (m *Manager) Load(ctx context.Context, control *controller.Controller, nodeID int32) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.control, m.nodeID = control, nodeID
	if err := m.reencrypt(ctx); err != nil {
		return err
	}
	stored, err := m.readDynamic(ctx)
	if err != nil {
		return err
	}
	next, err := m.withUsable(stored)
	if err == nil {
		err = m.checkNotOpened(next, stored)
	}
	if err == nil {
		m.logged = stored
		m.logDangerousValues(next)
		m.apply(next)
	}
	return err
}

// Refresh calls RefreshAll if the configuration node at path concerns this broker.
func (m *Manager) Refresh(ctx context.Context, path string) error {
	if path != m.path(ThisBroker) && path != m.path(AllBrokers) {
		return nil
	}
	return m.RefreshAll(ctx)
}

// RefreshAll applies the dynamic settings that another broker or a tool has stored.
func (m *Manager) RefreshAll(ctx context.Context) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	stored, err := m.readDynamic(ctx)
	if err != nil {
		return err
	}
	next, err := m.withUsable(stored)
	if err != nil {
		return err
	}
	if err = m.checkNotOpened(next, stored); err == nil {
		err = m.switchTo(ctx, next, nothingToStore)
	}
	if err != nil {
		m.logger.Error("configuration that another set for this broker cannot be put into force", "error", err)
	}
	for scope, keys := range stored {
		change := configsync.Change{Before: m.logged[scope], After: keys, Public: m.IsPublic}
		change.LogExternal(m.logger, m.path(Scope(scope)))
	}
	m.logged = stored
	return nil
}

// switchTo stores and applies the settings of a running broker. New listeners are bound first, because that can fail.
func (m *Manager) switchTo(ctx context.Context, next *config.Server, store func() error) error {
	return m.listeners.Change(ctx, next, func() error {
		err := store()
		if err == nil {
			m.logDangerousChanges(next, consequence.Keys(consequence.Broker))
			m.guard.LogOpened(m.Current(), next)
			m.apply(next)
		}
		return err
	})
}

func nothingToStore() error { return nil }

func (m *Manager) apply(next *config.Server) {
	m.current.Store(next)
	for _, apply := range m.subscribers {
		apply(next)
	}
}

// IsPublic reports whether DescribeConfigs shows the value of a key. It hides passwords and unknown keys.
func (m *Manager) IsPublic(key string) bool {
	entries := m.Current().DescribeBroker([]string{key})
	return len(entries) == 1 && !entries[0].Sensitive
}

// LogWarnings logs settings that are valid but probably not what the user meant.
func (m *Manager) LogWarnings(warnings []config.Note) {
	for _, n := range warnings {
		m.logger.Warn("check this setting", "key", n.Key, "from", n.Origin, "what", n.Text)
	}
}
