package brokertest

import (
	"slices"
	"testing"

	"gregor/broker"
	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/server/dynconfig"
	"gregor/internal/config"
	"gregor/internal/meta"
)

// Settings returns the broker's current settings.
func (b *Broker) Settings() *config.Server { return Part[*dynconfig.Manager](b).Current() }

// MustReload reloads the settings that Start gives every broker, with further alternating keys and values.
func (b *Broker) MustReload(keysAndValues ...string) broker.Reloaded {
	b.T.Helper()
	r, err := b.TryReload(keysAndValues...)
	Must(b.T, err)
	return r
}

// TryReload is MustReload for a reload that may fail.
func (b *Broker) TryReload(keysAndValues ...string) (broker.Reloaded, error) {
	values := map[string]string{"log.dirs": b.DataDir(), "listeners": "PLAINTEXT://127.0.0.1:0"}
	for pair := range slices.Chunk(keysAndValues, 2) {
		values[pair[0]] = pair[1]
	}
	return b.Reload(b.T.Context(), config.Layer{Values: values})
}

// StoreConfig writes a configuration node as another broker would, but without a notification.
func (b *Broker) StoreConfig(path string, keys map[string]string) {
	b.T.Helper()
	for i := 1; i <= len(path); i++ {
		if (i == len(path) || path[i] == '/') && !b.Exists(path[:i]) {
			b.Change(meta.CreateOp(path[:i], nil, meta.Persistent))
		}
	}
	b.Change(meta.SetOp(path, meta.EncodeConfig(keys), meta.AnyVersion))
}

// StoredConfig reads a configuration node.
func (b *Broker) StoredConfig(path string) map[string]string {
	b.T.Helper()
	keys, err := b.Controller().EntityConfig(b.T.Context(), path)
	if err != nil {
		b.T.Fatal(err)
	}
	return keys
}

// EditConfig sets one key of a configuration node through a controller, without any check. An empty value removes it.
func EditConfig(t testing.TB, control *controller.Controller, path, key, value string) {
	t.Helper()
	Must(t, control.UpdateConfig(t.Context(), path, func(keys map[string]string, u controller.ConfigUpdate) error {
		keys[key] = value
		if value == "" {
			delete(keys, key)
		}
		return u.Store(keys)
	}))
}
