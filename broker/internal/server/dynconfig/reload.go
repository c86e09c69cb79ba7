package dynconfig

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"gregor/broker/internal/core/configsync"
	"gregor/internal/config"
)

// Reloaded sorts the keys whose static value a reload found changed.
type Reloaded struct {
	Applied []string // in effect now
	Restart []string // in effect after the next start
	Unknown []string // without effect in gregor
	// Overridden has an entry for each dynamic setting that hides one of the keys, which is then not in Applied.
	Overridden []Override
}

// Override is a dynamic setting that takes precedence over a static key.
type Override struct {
	Key    string
	By     string // the dynamic key: the same, or the same setting in another unit
	Broker int32  // the ID that it is set for, or -1 for all brokers
}

// Reload replaces the static settings with layers, the strongest first. Keys that need a restart keep their old value.
// After an error nothing has changed.
func (m *Manager) Reload(ctx context.Context, layers ...config.Layer) (Reloaded, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	read, report, err := config.NewServer(layers...)
	if err != nil {
		return Reloaded{}, err
	}
	static := read.Static()
	old, now := m.Current().Static().Values, static.Values
	if err := checkRetentionTypo(old, now, report.Notes); err != nil {
		return Reloaded{}, err
	}
	if err := m.checkProtection(ctx, static); err != nil {
		return Reloaded{}, err
	}
	changed := configsync.ChangedKeys(old, now)
	var r Reloaded
	for _, key := range changed {
		switch {
		case config.WithoutEffect(key) != "":
			r.Unknown = append(r.Unknown, key)
			continue
		case !config.NeedsRestart(key, changed):
			r.Applied = append(r.Applied, key)
			continue
		}
		r.Restart = append(r.Restart, key)
		delete(now, key)
		if value, ok := old[key]; ok {
			now[key] = value
		}
	}
	// A line that waits for the restart must still count as newly written then.
	static.RestoreLines(m.Current().Static(), r.Restart)
	stored, err := m.replaceStatic(ctx, static)
	if err != nil {
		return Reloaded{}, err
	}
	r.Applied = slices.DeleteFunc(r.Applied, func(key string) bool {
		overrides := m.overrides(stored, key)
		r.Overridden = append(r.Overridden, overrides...)
		return len(overrides) > 0
	})
	m.LogWarnings(report.Warnings)
	m.logDangerousChanges(read, r.Restart)
	return r, nil
}

// checkProtection refuses a file with which the next start would be refused, including its keys that need a restart.
func (m *Manager) checkProtection(ctx context.Context, static config.Layer) error {
	if len(m.listeners.Addrs()) == 0 {
		return errors.New("the broker has not started; reload after Start has returned")
	}
	stored, err := m.readDynamic(ctx)
	if err != nil {
		return err
	}
	next, _, err := stored.over(static)
	if err != nil {
		return nil // replaceStatic decides, with the old values of the keys that need a restart
	}
	return m.guard.Check(next)
}

// overrides returns the dynamic settings that hide a static key.
func (m *Manager) overrides(stored dynamic, key string) []Override {
	var found []Override
	for scope, broker := range []int32{AllBrokers: -1, ThisBroker: m.nodeID} {
		for _, by := range slices.Sorted(maps.Keys(stored[scope])) {
			// Merge keeps only one of two keys that mean the same.
			stronger, weaker := map[string]string{by: ""}, map[string]string{key: ""}
			if len(config.Merge(config.Layer{Values: stronger}, config.Layer{Values: weaker})) == 1 {
				found = append(found, Override{Key: key, By: by, Broker: broker})
			}
		}
	}
	return found
}

// checkRetentionTypo rejects a reload in which an unknown key takes the place of one that keeps records. A warning
// would come too late, because the default retention applies at once.
func checkRetentionTypo(old, now map[string]string, notes []config.Note) error {
	i := slices.IndexFunc(notes, func(n config.Note) bool { return n.Unknown && old[n.Key] != now[n.Key] })
	if i < 0 {
		return nil
	}
	for _, key := range []string{"log.retention.ms", "log.cleanup.policy"} {
		if _, kept := now[key]; !kept && old[key] != "" {
			return fmt.Errorf("removing %s could delete records, and a new key may be a typo; correct it, "+
				"or reload the two changes separately: %s", key, notes[i])
		}
	}
	return nil
}

// replaceStatic returns the dynamic settings that it has combined the new static ones with.
func (m *Manager) replaceStatic(ctx context.Context, static config.Layer) (dynamic, error) {
	stored, err := m.readDynamic(ctx)
	if err != nil {
		return dynamic{}, err
	}
	next, _, err := stored.over(static)
	if err != nil {
		return dynamic{}, err
	}
	return stored, m.switchTo(ctx, next, nothingToStore)
}
