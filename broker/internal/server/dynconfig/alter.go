package dynconfig

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/configsync"
	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/security/protection"
	"gregor/internal/config"
)

// Edit is like configsync.Edit. Effective is the configuration that the stored keys give, which may be newer than the
// current one; APPEND and SUBTRACT start from its lists.
type Edit func(stored configsync.Keys, effective *config.Server) (configsync.Keys, error)

// Alter edits the dynamic settings of a scope. If it succeeds, and validateOnly is false, they are durable and applied.
// byName says that the request names each key that it deletes, whereas AlterConfigs deletes whatever it leaves out.
func (m *Manager) Alter(ctx context.Context, scope Scope, validateOnly, byName bool, edit Edit) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	var d dynamic
	other := ThisBroker - scope
	var err error
	if d[other], err = m.readScope(ctx, other); err != nil {
		return err
	}
	return m.control.UpdateConfig(ctx, m.path(scope), func(stored configsync.Keys, u controller.ConfigUpdate) error {
		stored, _, _ = m.decrypt(stored) // what it cannot decrypt, the request may replace or delete
		d[scope] = stored
		effective, err := m.with(d)
		if err != nil {
			effective = m.Current() // the request may be the correction
		}
		edited, err := edit(maps.Clone(stored), effective)
		if err != nil {
			return err
		}
		if err := checkKeys(edited, scope); err != nil {
			return err
		}
		encrypted, err := m.encrypt(edited)
		if err != nil {
			return err
		}
		d[scope] = edited
		next, err := m.with(d)
		if err != nil {
			return invalidValue(err, edited)
		}
		for _, key := range configsync.ChangedKeys(stored, edited) {
			if err := next.CheckGroupDefault(key); err != nil && edited[key] != "" {
				return kafkaerr.New(kerr.InvalidRequest, "%v", err)
			}
		}
		if err := m.listeners.CheckChange(next); err != nil {
			return err
		}
		// Setting or deleting a key by its name is a decision, but leaving it out may be an accident.
		isSet := func(key string) bool { return edited[key] != "" }
		onlyDeletes := !slices.ContainsFunc(configsync.ChangedKeys(stored, edited), isSet)
		if lost := protection.Omitted(m.Current(), next, onlyDeletes); lost != "" && !byName {
			return cmp.Or(m.listeners.Validate(next), error(kafkaerr.New(kerr.InvalidRequest, "The request leaves out "+
				"a setting, so the broker would lack %s; add it, or delete it by its name with gregor config set --unset.", lost)))
		}
		if validateOnly {
			return m.listeners.Validate(next)
		}
		if err := m.switchTo(ctx, next, func() error { return u.Store(encrypted) }); err != nil {
			return err
		}
		m.logged[scope] = edited // by the caller, who knows the sender
		m.warnOfNoEffect(configsync.ChangedKeys(stored, edited))
		return nil
	})
}

// warnOfNoEffect logs the keys that do nothing in gregor, because the response cannot say so.
func (m *Manager) warnOfNoEffect(keys []string) {
	for _, key := range keys {
		if why := config.WithoutEffect(key); why != "" {
			m.logger.Warn("setting without effect", "key", key, "from", "configuration at run time", "what", why)
		}
	}
}

// checkKeys checks that keys can be set dynamically. As in Kafka, an unknown key is accepted: it may be for a plugin.
func checkKeys(keys map[string]string, scope Scope) error {
	names := slices.Sorted(maps.Keys(keys))
	for _, group := range []struct {
		has  func(key string) bool
		text string
	}{
		{config.IsFixed, "Cannot update these configs dynamically: [%s]"},
		{config.IsOfListener, "These security configs can be dynamically updated only per-listener " +
			"using the listener prefix: [%s]"},
	} {
		if found := filter(names, group.has); len(found) > 0 {
			return kafkaerr.New(kerr.InvalidRequest, group.text, strings.Join(found, ", "))
		}
	}
	for _, name := range names {
		if err := config.CheckValue(name, keys[name]); err != nil {
			return invalidValue(err, nil)
		}
	}
	if found := filter(names, config.IsPerBroker); scope == AllBrokers && len(found) > 0 {
		return kafkaerr.New(kerr.InvalidRequest,
			"Cannot update these configs at default cluster level, broker id must be specified: [%s]",
			strings.Join(found, ", "))
	}
	return nil
}

func filter(names []string, has func(string) bool) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return !has(name) })
}

// invalidValue words a *config.ValueError as Kafka does, with the value as it is in set if it came from there.
func invalidValue(err error, set map[string]string) error {
	var wrong *config.ValueError
	if !errors.As(err, &wrong) {
		return err
	}
	value, ok := set[wrong.Key]
	if !ok || config.IsSecret(wrong.Key) {
		value = wrong.Value
	}
	return kafkaerr.New(kerr.InvalidRequest,
		"Invalid value %s for configuration %s: %s", value, wrong.Key, wrong.Problem)
}
