package broker

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"gregor/internal/config"
)

// ErrSecretRejected means that Reload has applied the settings, but cannot use a file such as a key store.
var ErrSecretRejected = errors.New("a changed file cannot be used, so its previous content stays in effect")

// Reloaded lists the keys whose values Reload found changed.
type Reloaded struct {
	Applied []string // in effect now
	Restart []string // in effect after the next start
	Unknown []string // without effect in gregor
	// Overridden has an entry for each dynamic setting that hides one of the keys, which is then not in Applied. The
	// key takes effect when those settings are deleted.
	Overridden []Override
}

// Override is a dynamic setting that takes precedence over a static key.
type Override struct {
	Key    string
	By     string // the dynamic key: the same, or the same setting in another unit
	Broker int32  // the ID that it is set for, or -1 for all brokers
}

func (b *instance) Reload(ctx context.Context, layers ...config.Layer) (Reloaded, error) {
	layers = append(slices.Clip(layers), listenerLayer(b.options.Listener), b.tempDir.Settings())
	if b.quorum != nil {
		layers = slices.Insert(layers, 0, b.quorum.Settings())
	}
	r, err := b.settings.Reload(ctx, layers...)
	rejected := b.settings.Secrets().Reload() // an invalid setting must not delay a revocation
	if err != nil {
		return Reloaded{}, err
	}
	reloaded := Reloaded{Applied: r.Applied, Restart: r.Restart, Unknown: r.Unknown}
	for _, o := range r.Overridden {
		reloaded.Overridden = append(reloaded.Overridden, Override(o))
	}
	if rejected != nil {
		return reloaded, fmt.Errorf("%w: %w", ErrSecretRejected, rejected)
	}
	return reloaded, nil
}
