package settings

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"gregor/broker/config"
	"gregor/broker/internal/configsync"
)

// Reloaded sorts the keys whose static value a reload found changed.
type Reloaded struct {
	Applied []string // in effect now
	Restart []string // in effect after the next start
	Unknown []string // without effect in gregor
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
	if err := m.replaceStatic(ctx, static); err != nil {
		return Reloaded{}, err
	}
	m.LogWarnings(report.Warnings)
	return r, nil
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

func (m *Manager) replaceStatic(ctx context.Context, static config.Layer) error {
	if len(m.listeners.Addrs()) == 0 {
		return errors.New("the broker has not started; reload after Start has returned")
	}
	stored, err := m.readDynamic(ctx)
	if err != nil {
		return err
	}
	next, _, err := stored.over(static)
	if err != nil {
		return err
	}
	return m.switchTo(ctx, next, nothingToStore)
}
