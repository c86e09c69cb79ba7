package broker

import (
	"context"
	"errors"
	"io/fs"

	"gregor/broker/internal/metadatadir"
	"gregor/broker/internal/securitycheck"
	"gregor/broker/meta"
	"gregor/log/vfs"
)

// SecurityReport says what protects each listener of a broker, and what is wrong. It holds no secret.
type SecurityReport = securitycheck.Report

// CheckSecurity applies the security checks of Start to the settings, key stores, users and ACLs. It changes nothing.
// While a broker without ZooKeeper runs, its users and ACLs cannot be read, and the report says so.
func (m *MetadataTools) CheckSecurity(ctx context.Context) SecurityReport {
	view := func(do func(meta.Tree) error) error {
		conf, err := m.settings()
		if err != nil {
			return err
		}
		if conf.ZooKeeper.Connect != "" {
			return m.shared(ctx, conf, false, do)
		}
		if location, err := metadatadir.FindConfigured(vfs.OS(), conf); err == nil && !location.Exists &&
			errors.Is(location.NotFound(), fs.ErrNotExist) {
			return do(emptyTree{})
		}
		return m.embedded(conf, false, do)
	}
	return securitycheck.Run(ctx, securitycheck.Input{Layers: m.Layers, View: view, Empty: emptyTree{}})
}
