package serve

import (
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"net"
	"slices"
	"strings"

	"gregor/broker"
	"gregor/internal/config"
	"gregor/log/logdir"
	"gregor/log/mounts"
)

// CausedBySettings reports whether the settings are to blame for an error of Broker.Start. In doubt they are not: a
// service that gives up on a late address, disk or peer would stay down after an ordinary reboot.
func CausedBySettings(err error, layers []config.Layer, logger *slog.Logger) bool {
	if cause, ok := errors.AsType[*net.OpError](err); ok {
		return cause.Op == "listen" && errors.Is(cause, fs.ErrPermission)
	}
	if errors.Is(err, logdir.ErrIdentity) || errors.As(err, new(interface{ WrongSetting() })) {
		return true
	}
	ctx, cancel := context.WithCancel(context.Background())
	cancel() // the check must not ask the remote store, whose failures may pass
	// Every further start would meet what the check finds, even if this one has failed before it got there.
	for _, text := range (&broker.MetadataTools{Layers: layers}).CheckConfig(ctx).Errors {
		if !NamesLateFile(text) {
			logger.Error("the broker cannot start until its settings are corrected", "error", text)
			return true
		}
	}
	return false
}

// NamesLateFile reports whether an error has the path of a file that may yet appear: one on a disk that is not mounted,
// or in /run, where other services put secrets after each boot. The check of the settings reports its errors as text.
func NamesLateFile(text string) bool {
	names := func(m mounts.Mount) bool { return strings.Contains(text, m.Point+"/") }
	return strings.Contains(text, "/run/") || slices.ContainsFunc(mounts.Absent(), names)
}
