package broker

import (
	"context"

	"gregor/broker/config"
)

// Reloaded lists the keys whose values Reload found changed.
type Reloaded struct {
	Applied []string // in effect now
	Restart []string // in effect after the next start
	Unknown []string // without effect in gregor
}

// Reload replaces the static settings of a running broker with layers, the strongest first as in Config.Layers, and
// applies those that can change without a restart. Dynamic settings, made through the Kafka protocol, still override
// them. An invalid value is an error, and then nothing changes.
func (b *Broker) Reload(ctx context.Context, layers ...config.Layer) (Reloaded, error) {
	r, err := b.settings.Reload(ctx, layers...)
	return Reloaded(r), err
}
