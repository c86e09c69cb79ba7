package serve

import (
	"context"
	"errors"
	"io/fs"
	"net"
	"slices"
	"strings"

	"gregor/broker"
	"gregor/broker/config"
	"gregor/internal/files/mounts"
	"gregor/log/logdir"
)

// CausedBySettings reports whether the settings are to blame for an error of Broker.Start. In doubt they are not: a
// service that gives up on a late address, disk or peer would stay down after an ordinary reboot.
func CausedBySettings(err error, layers []config.Layer) bool {
	if cause, ok := errors.AsType[*net.OpError](err); ok {
		return cause.Op == "listen" && errors.Is(cause, fs.ErrPermission)
	}
	if errors.Is(err, logdir.ErrIdentity) || errors.As(err, new(interface{ WrongSetting() })) {
		return true
	}
	ctx, cancel := context.WithCancel(context.Background())
	cancel() // the check must not ask the remote store, whose failures may pass
	report := (&broker.MetadataTools{Layers: layers}).CheckConfig(ctx)
	return slices.ContainsFunc(report.Errors, func(text string) bool { return strings.Contains(err.Error(), text) })
}

// NamesLateFile reports whether an error is about a file that may yet appear: one on a disk that is not mounted, or in
// /run, where other services put secrets after each boot. Errors of settings have only the text of their causes.
func NamesLateFile(err error) bool {
	names := func(m mounts.Mount) bool { return strings.Contains(err.Error(), m.Point+"/") }
	return strings.Contains(err.Error(), "/run/") || slices.ContainsFunc(mounts.Absent(), names)
}
