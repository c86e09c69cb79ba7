package delivery

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/config"
	"gregor/broker/internal/core/ctxtime"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/records/delivery/deliverystate"
	"gregor/broker/internal/replication/replica"
)

// The wait after a failure doubles from minBackoff to maxBackoff.
const (
	minBackoff = 10 * time.Millisecond
	maxBackoff = time.Second
)

// worker delivers the records of one partition, while this broker leads it and its settings stay the same.
type worker struct {
	engine    *Engine
	partition *replica.Partition
	settings  config.Delivery
	counters  *counters
	logger    *slog.Logger
	cancel    context.CancelFunc

	mu     sync.Mutex
	status Status
	warned bool // about status.Problem
}

// run starts one session after another. Each begins with what is stored, so nothing has to be undone after an error.
func (w *worker) run(ctx context.Context) {
	defer w.partition.SetFirstUndelivered(0)
	defer w.report(0, 0)
	var b backoff
	for {
		began, s := time.Now(), &session{worker: w}
		err := s.run(ctx)
		if ctx.Err() != nil {
			return
		}
		if s.completed {
			b = backoff{}
		}
		_ = ctxtime.Sleep(ctx, w.failed(&b, began, err))
	}
}

// backoff is the state of a series of failures. The zero value is for the first.
type backoff struct{ wait time.Duration }

// failed reports the failure of an attempt, and returns how long to wait before the next.
func (w *worker) failed(b *backoff, began time.Time, err error) time.Duration {
	b.wait = min(max(2*b.wait, minBackoff), maxBackoff)
	// A new topic or a new leader takes a moment, which is not worth a warning.
	lasting := b.wait == maxBackoff || !kerr.IsRetriable(kafkaerr.Of(err))
	if lasting {
		w.counters.failures.Add(1)
	}
	warn := lasting && w.counters.failureLog.Allow()
	if warn {
		w.logger.Warn("records cannot be delivered; they wait, and are not deleted", "error", err)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if lasting {
		w.status.Problem, w.warned = err, w.warned || warn
	}
	if b.wait == maxBackoff { // an attempt may have read a whole log
		return min(max(b.wait, time.Since(began)), 10*maxBackoff)
	}
	return b.wait
}

// succeeded ends a problem.
func (w *worker) succeeded() {
	w.mu.Lock()
	warned := w.warned
	w.status.Problem, w.warned = nil, false
	w.mu.Unlock()
	if warned {
		w.logger.Info("records are delivered again")
	}
}

// retry repeats an attempt until it succeeds, ctx ends, or the error is one that ends the session.
func (w *worker) retry(ctx context.Context, attempt func() error) error {
	var b backoff
	for ctx.Err() == nil {
		began := time.Now()
		err := attempt()
		if err == nil || errors.Is(err, deliverystate.ErrConflict) || errors.Is(err, errTargetDeleted) {
			return err
		}
		if ctx.Err() == nil {
			_ = ctxtime.Sleep(ctx, w.failed(&b, began, err))
		}
	}
	return ctx.Err()
}

func (w *worker) report(waiting, nextDue int64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	switch before := w.status.Waiting; {
	case before == 0 && waiting > 0:
		w.engine.holding.Add(1)
	case before > 0 && waiting == 0:
		w.engine.holding.Add(-1)
	}
	w.status.Waiting, w.status.NextDue = waiting, time.UnixMilli(nextDue)
}

func (w *worker) currentStatus() Status {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.status
}
