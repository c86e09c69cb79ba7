package configapi

import (
	"context"
	"log/slog"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/server/loglevel"
	"gregor/internal/config"
)

// Resources of type BROKER_LOGGER are the loggers of this broker, whose levels IncrementalAlterConfigs sets (KIP-412).
// As in Kafka, the levels do not survive a restart, and AlterConfigs does not know the type.

func (h *Handlers) describeLoggers(names []string) []config.Entry {
	var entries []config.Entry
	for _, name := range h.Levels.Names() {
		if names == nil || slices.Contains(names, name) {
			level := loglevel.LevelName(h.Levels.Level(name))
			entries = append(entries, config.Entry{Name: name, Value: &level, Source: config.SourceLogger})
		}
	}
	return entries
}

// alterLoggers sets all the levels or, if an operation is invalid, none.
func (h *Handlers) alterLoggers(
	ctx context.Context, req api.Request, node string, ops []operation, validateOnly bool,
) error {
	if err := h.checkNodeID(node, "Node id", "Unexpected node id. Expected %d, but received %s"); err != nil {
		return err
	}
	if len(api.Duplicates(ops, func(c *operation) string { return c.Name })) > 0 {
		return duplicateKey()
	}
	for i := range ops {
		if err := h.checkLogger(&ops[i]); err != nil {
			return err
		}
	}
	if validateOnly {
		return nil
	}
	// The change may turn this very line off or on.
	if h.Logger.Enabled(ctx, slog.LevelInfo) {
		h.logLevels(req, node, ops)
	} else {
		defer h.logLevels(req, node, ops)
	}
	for _, op := range ops {
		if op.Op == kmsg.IncrementalAlterConfigOpDelete {
			h.Levels.Unset(op.Name)
			continue
		}
		level, _ := loglevel.ParseLevel(*op.Value)
		h.Levels.Set(op.Name, level)
	}
	return nil
}

func (h *Handlers) checkLogger(op *operation) error {
	const known = "DEBUG, ERROR, FATAL, INFO, TRACE, WARN"
	switch op.Op {
	case kmsg.IncrementalAlterConfigOpSet:
		if err := checkValue(op.Name, op.Value); err != nil {
			return err
		}
		if !h.Levels.Has(op.Name) {
			return noSuchLogger(op.Name)
		}
		if _, ok := loglevel.ParseLevel(*op.Value); !ok {
			return kafkaerr.New(kerr.InvalidConfig, "Cannot set the log level of %s to %s as it is not a "+
				"supported log level. Valid log levels are %s", op.Name, *op.Value, known)
		}
	case kmsg.IncrementalAlterConfigOpDelete:
		if !h.Levels.Has(op.Name) {
			return noSuchLogger(op.Name)
		}
		if op.Name == loglevel.Root {
			return kafkaerr.New(kerr.InvalidRequest, "Removing the log level of the root logger is not allowed")
		}
	case kmsg.IncrementalAlterConfigOpAppend, kmsg.IncrementalAlterConfigOpSubtract:
		return kafkaerr.New(kerr.InvalidRequest, "%s operation is not allowed for the BROKER_LOGGER resource", op.Op)
	default:
		return kafkaerr.New(kerr.InvalidRequest, "Unknown operation type %d for %s", int8(op.Op), op.Name)
	}
	return nil
}

func noSuchLogger(name string) error {
	return kafkaerr.New(kerr.InvalidConfig, "Logger %s does not exist!", name)
}
