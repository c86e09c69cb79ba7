package audit

import (
	"fmt"
	"log/slog"

	"gregor/internal/limits/recent"
)

// ConsoleChange records a change that was attempted in the console or the HTTP API, and its error, if any. Attrs are
// pairs of keys and values, without secrets.
func (l *Log) ConsoleChange(by slog.Attr, change string, err error, attrs ...any) {
	l.attemptedChange("console change", by, change, err, attrs)
}

// RegistryChange is ConsoleChange for the schema registry.
func (l *Log) RegistryChange(by slog.Attr, change string, err error, attrs ...any) {
	l.attemptedChange("registry change", by, change, err, attrs)
}

// Repair is ConsoleChange for a choice of gregor repair, and for an unclean election.
func (l *Log) Repair(by slog.Attr, choice string, err error, attrs ...any) {
	l.attemptedChange("repair", by, choice, err, attrs)
}

func (l *Log) attemptedChange(message string, by slog.Attr, change string, err error, attrs []any) {
	if l == nil {
		return
	}
	line := []any{by, "change", change}
	for _, attr := range attrs {
		line = append(line, recent.Clip(fmt.Sprint(attr), maxReason))
	}
	if err != nil {
		l.logger.Info(message+" failed", append(line, "error", recent.Clip(err.Error(), maxReason))...)
		return
	}
	l.logger.Info(message, line...)
}
