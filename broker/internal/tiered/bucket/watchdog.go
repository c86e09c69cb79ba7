package bucket

import (
	"context"
	"errors"
	"time"
)

var errStalled = errors.New("the store has made no progress for " + stallTime.String())

// watchdog cancels the context of one call when the store makes no progress.
type watchdog struct {
	ctx    context.Context
	cancel context.CancelCauseFunc
	timer  *time.Timer
}

func watch(ctx context.Context) *watchdog {
	ctx, cancel := context.WithCancelCause(ctx)
	return &watchdog{ctx, cancel, time.AfterFunc(stallTime, func() { cancel(errStalled) })}
}

// progress restarts the clock.
func (w *watchdog) progress() { w.timer.Reset(stallTime) }

// pause stops the clock while it is the caller's turn.
func (w *watchdog) pause() { w.timer.Stop() }

func (w *watchdog) stop() {
	w.timer.Stop()
	w.cancel(nil)
}

// err says why the call was cancelled, or returns nil.
func (w *watchdog) err() error { return context.Cause(w.ctx) }
