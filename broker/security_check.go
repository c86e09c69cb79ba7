package broker

import (
	"context"

	"gregor/broker/internal/offline"
	"gregor/broker/internal/offline/securitycheck"
	"gregor/broker/internal/operate/startstate"
	"gregor/internal/meta"
)

// SecurityReport says what protects each listener of a broker, and what is wrong. It holds no secret.
type SecurityReport = securitycheck.Report

// CheckSecurity applies the security checks of Start to the settings, key stores, users and ACLs. It changes nothing.
// While a broker without ZooKeeper runs, its users and ACLs cannot be read, and the report says so.
func (m *MetadataTools) CheckSecurity(ctx context.Context) SecurityReport {
	in := m.checkInput()
	in.Empty = offline.EmptyTree{}
	in.View = func(do func(meta.Tree) error) error { return m.tools().ViewOrEmpty(ctx, do) }
	return securitycheck.Run(ctx, in)
}

// checkInput reads what a start reads before it opens anything.
func (m *MetadataTools) checkInput() securitycheck.Input {
	b, err := newInstance(Config{Layers: m.Layers})
	in := securitycheck.Input{Layers: m.Layers, Refusal: err}
	if err == nil {
		in.Declared, in.Refusal = startstate.Read(b.conf)
	}
	return in
}

// ConfigReport is the result of CheckConfig. It holds no secret.
type ConfigReport struct {
	Errors   []string // why the broker would not start, or could not use its remote store
	Warnings []string // probable mistakes
	Notes    []string // settings without effect, and other remarks
}

// CheckConfig checks the settings and the files that they name (gregor config check). If the broker is stopped, it also
// compares them with the protection that its data has had. It connects only to the remote store.
func (m *MetadataTools) CheckConfig(ctx context.Context) ConfigReport {
	in := m.checkInput()
	in.OnlyFiles = true
	in.View = func(do func(meta.Tree) error) error { return m.tools().Peek(ctx, do) }
	r := securitycheck.Run(ctx, in)
	return ConfigReport{Errors: r.Errors, Warnings: r.Warnings, Notes: r.Notes}
}
