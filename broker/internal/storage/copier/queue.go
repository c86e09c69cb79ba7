package copier

import (
	"context"
	"maps"
	"slices"
	"time"

	"gregor/broker/internal/core/jobs"
	"gregor/internal/limits/backoff"
	"gregor/log"
)

const (
	// progressEvery limits how often a long backlog wakes retention, which then looks at every partition.
	progressEvery = 250 * time.Millisecond
	// stopPatience is how long Stop waits for a file system that does not respond.
	stopPatience = 3 * time.Second
	// After a failure, the delay until the next plan doubles from firstReplan to lastReplan, if Interval is longer.
	firstReplan, lastReplan = 15 * time.Second, time.Minute
)

// Outcome is the result of a step.
type Outcome int

// The outcomes.
const (
	Idle     Outcome = iota // there was nothing to do
	Advanced                // the task gets another turn
	Failed                  // the task waits for its backoff, and then for a plan
)

// Config is what a Queue needs. T identifies a task, usually a partition.
type Config[T comparable] struct {
	// Prepare, if set, runs once before anything else.
	Prepare func()
	// Plan returns the tasks that may have work. It takes a worker, so with one worker it never runs beside a step.
	Plan func(context.Context) ([]T, error)
	// Step does one piece of a task's work. A task has one step at a time. One that was merely interrupted
	// returns Failed without an error.
	Step func(context.Context, T) (Outcome, error)
	// PlanJob supervises the plans, and StepJob the steps of a task.
	PlanJob *jobs.Job
	StepJob func(T) *jobs.Job
	Workers func() int
	// First is the time before the first plan, and Interval that between plans.
	First, Interval time.Duration
	// Backoff doubles with each failure of a task, up to MaxBackoff.
	Backoff, MaxBackoff time.Duration
	// Progress, if set, is called soon after a step has advanced. It must not block.
	Progress func()
}

// Queue runs tasks in turns.
type Queue[T comparable] struct {
	config Config[T]
	wake   log.Signal
	cancel context.CancelFunc
	done   chan struct{}
	// ended takes what a worker has left to do on the queue's goroutine, which owns the fields below.
	ended chan func()

	nextPlan          *time.Timer
	replan            backoff.Backoff
	tasks             map[T]*task
	waiting           []T
	working           int
	planDue, planning bool
	advanced          bool // since the last call of Progress
}

type task struct {
	active    bool // waiting or working
	planned   bool // by a plan since its last step began, which may have missed that work
	backoff   backoff.Backoff
	notBefore time.Time
}

// New returns a queue that does nothing before Start.
func New[T comparable](c Config[T]) *Queue[T] {
	return &Queue[T]{config: c, wake: make(log.Signal, 1), ended: make(chan func()), tasks: map[T]*task{}}
}

// Start runs the queue until Stop is called.
func (q *Queue[T]) Start() {
	ctx, cancel := context.WithCancel(context.Background())
	q.cancel, q.done = cancel, make(chan struct{})
	go q.run(ctx)
}

// Check asks for a plan now. It never blocks.
func (q *Queue[T]) Check() { q.wake.Wake() }

// Stop cancels the steps in progress. It reports false if it has given up waiting for them.
func (q *Queue[T]) Stop() bool {
	if q.cancel == nil {
		return true
	}
	q.cancel()
	select {
	case <-q.done:
		return true
	case <-time.After(stopPatience):
		return false
	}
}

func (q *Queue[T]) run(ctx context.Context) {
	defer close(q.done)
	if q.config.Prepare != nil {
		end := q.config.PlanJob.Begin()
		q.config.Prepare()
		end()
	}
	q.nextPlan = time.NewTimer(q.config.First)
	defer q.nextPlan.Stop()
	var quiet <-chan time.Time // set while Progress must not be called again
	for ctx.Err() == nil {
		if q.planDue && !q.planning && q.working < q.config.Workers() {
			q.plan(ctx)
		}
		q.dispatch(ctx)
		if q.advanced && quiet == nil && q.config.Progress != nil {
			q.config.Progress()
			q.advanced, quiet = false, time.After(progressEvery)
		}
		select {
		case <-ctx.Done():
		case <-q.wake:
			q.planDue = true
		case <-q.nextPlan.C:
			q.planDue = true
		case <-quiet:
			quiet = nil
		case rest := <-q.ended:
			q.working--
			rest()
		}
	}
	for ; q.working > 0; q.working-- {
		<-q.ended
	}
}

func (q *Queue[T]) plan(ctx context.Context) {
	q.planDue, q.planning = false, true
	q.working++
	go func() {
		var planned []T
		err := q.config.PlanJob.Do(ctx, func(ctx context.Context) (err error) {
			planned, err = q.config.Plan(ctx)
			return err
		})
		q.ended <- func() {
			q.planning = false
			q.nextPlan.Reset(q.config.Interval)
			if err != nil {
				q.planSooner()
			} else if len(planned) == 0 {
				q.replan.Reset()
			}
			q.admit(planned)
			q.dispatch(ctx) // before the next plan, so that frequent checks cannot starve the steps
		}
	}()
}

func (q *Queue[T]) planSooner() {
	if q.config.Interval > firstReplan {
		q.nextPlan.Reset(q.replan.Next(firstReplan, min(lastReplan, q.config.Interval)))
	}
}

// admit adds new tasks behind those that wait already.
func (q *Queue[T]) admit(planned []T) {
	now := time.Now()
	maps.DeleteFunc(q.tasks, func(_ T, t *task) bool {
		return !t.active && now.Sub(t.notBefore) > q.config.MaxBackoff+q.config.Interval
	})
	q.waiting = slices.Grow(q.waiting, len(planned))
	for _, key := range planned {
		t := q.tasks[key]
		if t == nil {
			t = new(task)
			q.tasks[key] = t
		}
		if t.planned = true; !t.active && !now.Before(t.notBefore) {
			t.active, q.waiting = true, append(q.waiting, key)
		}
	}
}

func (q *Queue[T]) dispatch(ctx context.Context) {
	for ; len(q.waiting) > 0 && q.working < q.config.Workers(); q.waiting = q.waiting[1:] {
		key := q.waiting[0]
		q.tasks[key].planned = false
		q.working++
		go func() {
			job := q.config.StepJob(key)
			end := job.Begin()
			outcome, err := q.config.Step(ctx, key)
			end()
			if outcome != Failed || err != nil {
				job.Report(err)
			}
			q.ended <- func() { q.finish(key, outcome) }
		}()
	}
}

func (q *Queue[T]) finish(key T, outcome Outcome) {
	switch t := q.tasks[key]; {
	case outcome == Failed:
		t.active = false
		t.notBefore = time.Now().Add(t.backoff.Next(q.config.Backoff, q.config.MaxBackoff))
		q.planSooner()
	case outcome == Advanced || t.planned:
		t.backoff.Reset()
		q.waiting = append(q.waiting, key)
		q.advanced = q.advanced || outcome == Advanced
	default:
		delete(q.tasks, key)
	}
}
