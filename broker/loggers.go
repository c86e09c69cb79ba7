package broker

import (
	"log/slog"

	"gregor/broker/loglevel"
)

// The loggers whose levels can be set at run time. Kafka names its loggers after classes; these are named after parts.
const (
	logOfBroker     = "gregor.broker"     // everything else
	logOfWire       = "gregor.wire"       // connections and frames
	logOfStore      = "gregor.log"        // log directories, logs, recovery
	logOfController = "gregor.controller" // the metadata tree
	logOfAudit      = "gregor.audit"      // logins, denials, and changes of users and ACLs
)

func newLogLevels(given *slog.Logger) *loglevel.Levels {
	if given == nil {
		given = slog.New(slog.DiscardHandler)
	}
	return loglevel.New(given.Handler(), logOfBroker, logOfWire, logOfStore, logOfController, logOfAudit)
}
