package dynconfig

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"gregor/broker/internal/core/configsync"
	"gregor/broker/internal/core/controller"
	"gregor/internal/config"
)

// Scope says which brokers a dynamic setting is for.
type Scope int

// The scopes, the weaker one first.
const (
	AllBrokers Scope = iota
	ThisBroker
)

// dynamic holds the dynamic settings, indexed by Scope.
type dynamic [2]configsync.Keys

// over returns the configuration in which d overrides the static settings.
func (d dynamic) over(static config.Layer) (*config.Server, config.Report, error) {
	return config.NewServer(
		config.Layer{Origin: "broker configuration", Source: config.SourceDynamicBroker, Values: d[ThisBroker]},
		config.Layer{Origin: "cluster configuration", Source: config.SourceDynamicDefault, Values: d[AllBrokers]},
		static)
}

// Stored reads the dynamic settings of a scope from the metadata, without decrypting secrets. It must not be called
// before Load.
func (m *Manager) Stored(ctx context.Context, scope Scope) (configsync.Keys, error) {
	return m.control.EntityConfig(ctx, m.path(scope))
}

func (m *Manager) path(scope Scope) string {
	if scope == AllBrokers {
		return controller.BrokerConfigPath(controller.ClusterDefault)
	}
	return controller.BrokerConfigPath(controller.BrokerName(m.nodeID))
}

func (m *Manager) readDynamic(ctx context.Context) (d dynamic, err error) {
	if d[ThisBroker], err = m.readScope(ctx, ThisBroker); err == nil {
		d[AllBrokers], err = m.readScope(ctx, AllBrokers)
	}
	return d, err
}

// with combines the current static settings with d.
func (m *Manager) with(d dynamic) (*config.Server, error) {
	s, _, err := d.over(m.Current().Static())
	return s, err
}

// withUsable is like with, but logs and leaves out the keys that cannot be used, because they can only be corrected
// while the broker runs.
func (m *Manager) withUsable(d dynamic) (*config.Server, error) {
	next, report, err := d.over(m.Current().Static())
	isStatic := func(n config.Note) bool { return d[ThisBroker][n.Key] == "" && d[AllBrokers][n.Key] == "" }
	m.LogWarnings(slices.DeleteFunc(report.Warnings, isStatic))
	if err == nil {
		return next, nil
	}
	m.logger.Error("configuration that was set at run time does not go with the file's; "+
		"keys that do not fit have no effect", "error", err)
	usable := dynamic{{}, {}}
	for added := true; added; { // some keys are valid only once another one is there
		added = false
		for scope, keys := range d {
			for _, key := range configsync.ChangedKeys(usable[scope], keys) {
				usable[scope][key] = keys[key]
				if _, err := m.with(usable); err == nil {
					added = true
				} else {
					delete(usable[scope], key)
				}
			}
		}
	}
	return m.with(usable)
}

// checkNotOpened returns an error if leaving out unusable keys has brought back a listener without authentication, on a
// broker whose dynamic settings ask for a protected one. Listeners that cannot be parsed may be protected.
func (m *Manager) checkNotOpened(usable *config.Server, d dynamic) error {
	wanted, _, err := d.over(m.Current().Static())
	protected := func(l config.Listener) bool { return wanted.Protocol(l.Name) != config.ProtocolPlaintext }
	listed := wanted.Lookup("", "", "listeners")
	unparsed := listed.Dynamic && len(wanted.Listeners) == 0
	if err == nil || !unparsed && !slices.ContainsFunc(wanted.Listeners, protected) {
		return nil
	}
	for _, l := range usable.Listeners {
		isListed := slices.Contains(wanted.Listeners, l) ||
			slices.ContainsFunc(listed.List(), func(item string) bool { return strings.EqualFold(item, l.String()) })
		if !usable.Authenticates(l.Name) && (wanted.Authenticates(l.Name) || !isListed) {
			return fmt.Errorf("the listeners that were set at run time do not go with the file, and without them %s "+
				"would be open; correct them or the file: %w", l, err)
		}
	}
	return nil
}
