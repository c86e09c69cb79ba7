package copier

import (
	"context"
	"maps"
	"slices"
	"time"

	"gregor/log"
)

const (
	// progressEvery limits how often a long backlog wakes retention, which then looks at every partition.
	progressEvery = 250 * time.Millisecond
	// stopPatience is how long Stop waits for a file system that does not respond.
	stopPatience = 3 * time.Second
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
	Plan func(context.Context) []T
	// Step does one piece of a task's work. A task has one step at a time.
	Step    func(context.Context, T) Outcome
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

	tasks             map[T]*task
	waiting           []T
	working           int
	planDue, planning bool
	advanced          bool // since the last call of Progress
}

type task struct {
	active    bool // waiting or working
	planned   bool // by a plan since its last step began, which may have missed that work
	backoff   time.Duration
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
		q.config.Prepare()
	}
	timer := time.NewTimer(q.config.First)
	defer timer.Stop()
	var quiet <-chan time.Time // set while Progress must not be called again
	for ctx.Err() == nil {
		if q.planDue && !q.planning && q.working < q.config.Workers() {
			q.plan(ctx, timer)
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
		case <-timer.C:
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

func (q *Queue[T]) plan(ctx context.Context, next *time.Timer) {
	q.planDue, q.planning = false, true
	q.working++
	go func() {
		planned := q.config.Plan(ctx)
		q.ended <- func() {
			q.planning = false
			next.Reset(q.config.Interval)
			q.admit(planned)
			q.dispatch(ctx) // before the next plan, so that frequent checks cannot starve the steps
		}
	}()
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
			outcome := q.config.Step(ctx, key)
			q.ended <- func() { q.finish(key, outcome) }
		}()
	}
}

func (q *Queue[T]) finish(key T, outcome Outcome) {
	switch t := q.tasks[key]; {
	case outcome == Failed:
		t.backoff = min(max(2*t.backoff, q.config.Backoff), q.config.MaxBackoff)
		t.active, t.notBefore = false, time.Now().Add(t.backoff)
	case outcome == Advanced || t.planned:
		t.backoff, q.waiting = 0, append(q.waiting, key)
		q.advanced = q.advanced || outcome == Advanced
	default:
		delete(q.tasks, key)
	}
}
