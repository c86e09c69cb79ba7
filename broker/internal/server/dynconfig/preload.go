package dynconfig

import (
	"context"
	"errors"
	"fmt"
	"log/slog"

	"gregor/broker/internal/core/configsync"
	"gregor/broker/internal/core/controller"
	"gregor/internal/config"
	"gregor/internal/meta"
)

// Preload applies the dynamic settings in a node's own copy of the metadata, which may be out of date, so that it can
// listen for its quorum. The node id is -1 if it is not known yet. Load must follow.
func (m *Manager) Preload(ctx context.Context, local meta.Tree, nodeID int32) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	var stored dynamic
	for scope, name := range [...]string{AllBrokers: controller.ClusterDefault, ThisBroker: controller.BrokerName(nodeID)} {
		keys, err := readKeys(ctx, local, controller.BrokerConfigPath(name))
		if err == nil {
			stored[scope], err = m.decryptOrDrop(keys)
		}
		if err != nil {
			return err
		}
	}
	next, err := m.withUsable(stored)
	if err == nil {
		err = m.checkNotOpened(next, stored)
	}
	if err == nil {
		m.apply(next)
	}
	return err
}

// Effective returns the configuration with which a broker would start on this metadata, for checks without a broker.
func Effective(
	ctx context.Context, static *config.Server, tree meta.Tree, nodeID int32, logger *slog.Logger,
) (*config.Server, error) {
	m := &Manager{logger: logger}
	m.current.Store(static)
	err := m.Preload(ctx, tree, nodeID)
	return m.Current(), err
}

func readKeys(ctx context.Context, tree meta.Tree, node string) (keys configsync.Keys, err error) {
	data, _, err := tree.Get(ctx, node)
	if errors.Is(err, meta.ErrNoNode) || err == nil && len(data) == 0 {
		return configsync.Keys{}, nil
	}
	if err == nil {
		keys, err = meta.DecodeConfig(data)
	}
	if err != nil {
		return nil, fmt.Errorf("reading %s: %w", node, err)
	}
	return keys, nil
}
