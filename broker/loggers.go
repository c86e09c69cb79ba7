package broker

import (
	"log/slog"

	"gregor/broker/internal/operate/inspect/debugview"
	"gregor/broker/internal/server/loglevel"
)

// The loggers whose levels can be set at run time. Kafka names its loggers after classes; these are named after parts.
const (
	logOfBroker     = "gregor.broker"     // everything else
	logOfWire       = "gregor.wire"       // connections and frames
	logOfStore      = "gregor.log"        // log directories, logs, recovery
	logOfController = "gregor.controller" // the metadata tree
	logOfAudit      = "gregor.audit"      // logins, denials, and changes of users and ACLs
)

// loggers are the named loggers, and the warnings that they have written lately.
type loggers struct {
	*loglevel.Levels
	warnings debugview.Warnings
}

func newLoggers(given *slog.Logger) *loggers {
	if given == nil {
		given = slog.New(slog.DiscardHandler)
	}
	l := new(loggers)
	handler := l.warnings.Handler(given.Handler())
	l.Levels = loglevel.New(handler, logOfBroker, logOfWire, logOfStore, logOfController, logOfAudit)
	return l
}
