package dynconfig

import (
	"errors"
	"strings"

	"gregor/broker/internal/core/configsync"
	"gregor/broker/internal/core/filewatch"
)

// Secrets returns the watcher of the files that the settings name. The caller starts it.
func (m *Manager) Secrets() *filewatch.Watcher { return m.secrets }

// passwords returns the files from which config providers read secrets, for the watcher. Subscribers are not told of
// such a change, because none of them keeps a secret.
func (m *Manager) passwords() filewatch.Source {
	return filewatch.Source{Files: func() []string { return m.Current().SecretFiles() }, Reload: m.reloadPasswords}
}

func (m *Manager) reloadPasswords() error {
	current := m.Current()
	if next, err := current.RereadSecrets(); next == current {
		return err // without the lock, whose holder may be waiting for the metadata
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	current = m.Current()
	next, unreadable := current.RereadSecrets()
	rejected := m.listeners.ChangeSecrets(next, func() {
		m.current.Store(next)
		changed := configsync.ChangedKeys(current.Static().Values, next.Static().Values)
		m.logger.Info("secrets reloaded", "keys", strings.Join(changed, " "))
	})
	return errors.Join(unreadable, rejected)
}

// logins returns the JAAS file, keytabs and providers' trust stores, for the watcher.
func (m *Manager) logins() filewatch.Source {
	return filewatch.Source{Files: func() []string { return m.listeners.SASL().Files().Paths() }, Reload: m.reloadLogins}
}

func (m *Manager) reloadLogins() error {
	files := m.listeners.SASL().Files()
	if !files.Changed() {
		return nil
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.listeners.ChangeSecrets(m.Current(), func() { m.logger.Info("secrets reloaded", "files", files.Paths()) })
}
