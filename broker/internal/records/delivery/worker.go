package delivery

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/jobs"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/records/delivery/deliverystate"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/config"
	"gregor/internal/limits/backoff"
	"gregor/internal/problem"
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
	job       *jobs.Job
	cancel    context.CancelFunc

	mu     sync.Mutex
	status Status
}

func deliverySpec() jobs.Spec {
	return jobs.Spec{
		Kind:    problem.DeliveryStalled,
		Symptom: "delayed records cannot be delivered, and wait",
		Fix:     "check the target topic with gregor explain topic",
		Quiet:   time.Second,
	}
}

// run starts one session after another. Each begins with what is stored, so nothing has to be undone after an error.
func (w *worker) run(ctx context.Context) {
	defer w.partition.SetFirstUndelivered(0)
	defer w.report(0, 0)
	defer w.job.Forget()
	var b backoff.Backoff
	for {
		began, s := time.Now(), &session{worker: w}
		err := s.run(ctx)
		if ctx.Err() != nil {
			return
		}
		if s.completed {
			b.Reset()
		}
		_ = backoff.Sleep(ctx, w.failed(&b, began, err))
	}
}

// failed reports the failure of an attempt, and returns how long to wait before the next.
func (w *worker) failed(b *backoff.Backoff, began time.Time, err error) time.Duration {
	wait := b.Next(minBackoff, maxBackoff)
	w.job.Report(err)
	// A new topic or a new leader takes a moment, which does not count as a failure.
	if b.Reached(maxBackoff) || !kerr.IsRetriable(kafkaerr.Of(err)) {
		w.counters.failures.Add(1)
		w.setProblem(err)
	}
	if b.Reached(maxBackoff) { // an attempt may have read a whole log
		return min(max(wait, time.Since(began)), 10*maxBackoff)
	}
	return wait
}

// succeeded ends a problem.
func (w *worker) succeeded() {
	w.setProblem(nil)
	w.job.Report(nil)
}

func (w *worker) setProblem(err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.status.Problem = err
}

// retry repeats an attempt until it succeeds, ctx ends, or the error is one that ends the session.
func (w *worker) retry(ctx context.Context, attempt func() error) error {
	var b backoff.Backoff
	for ctx.Err() == nil {
		began := time.Now()
		err := attempt()
		if err == nil || errors.Is(err, deliverystate.ErrConflict) || withdrawsRound(err) {
			return err
		}
		if ctx.Err() == nil {
			_ = backoff.Sleep(ctx, w.failed(&b, began, err))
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
