package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"gregor/broker/internal/core/loglimit"
)

// raftLogger passes raft's log to slog. Raft reports every election and every failed call, which the node sums up in
// its own words, so only its other errors are logged above the debug level.
type raftLogger struct {
	hclog.Logger // discards the rest
	logger       *slog.Logger
	limit        *loglimit.Limiter
}

func newRaftLogger(logger *slog.Logger) hclog.Logger {
	return raftLogger{hclog.NewNullLogger(), logger, new(loglimit.Limiter)}
}

func (l raftLogger) With(args ...any) hclog.Logger {
	l.logger = l.logger.With(args...)
	return l
}

func (l raftLogger) Info(message string, args ...any) { l.log(slog.LevelDebug, message, args) }

func (l raftLogger) Warn(message string, args ...any) { l.log(slog.LevelDebug, message, args) }

func (l raftLogger) Error(message string, args ...any) {
	level := slog.LevelDebug
	if !isRoutine(message, args) && l.limit.Allow() {
		level = slog.LevelWarn
	}
	l.log(level, message, args)
}

func isRoutine(message string, args []any) bool {
	switch message {
	case "failed to heartbeat to", "failed to appendEntries to", "failed to make requestVote RPC",
		"peer has newer term, stopping replication":
		return true
	}
	return slices.ContainsFunc(args, func(arg any) bool {
		err, _ := arg.(error)
		return errors.Is(err, raft.ErrLogNotFound) || errors.Is(err, raft.ErrRaftShutdown) ||
			errors.Is(err, raft.ErrTransportShutdown) || errors.Is(err, raft.ErrNothingNewToSnapshot) ||
			errors.Is(err, context.Canceled)
	})
}

func (l raftLogger) log(level slog.Level, message string, args []any) {
	ctx := context.Background()
	if !l.logger.Enabled(ctx, level) {
		return
	}
	for i, arg := range args {
		switch arg := arg.(type) {
		case hclog.Format:
			args[i] = fmt.Sprintf(fmt.Sprint(arg[0]), arg[1:]...)
		case fmt.Stringer:
			args[i] = arg.String()
		}
	}
	l.logger.Log(ctx, level, "raft: "+message, args...)
}
