package metatree

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"gregor/broker/internal/core/jobs"
	"gregor/internal/meta"
)

// retryDelay is how long a failed event waits. Other events are handled meanwhile.
const retryDelay = time.Second

// Queue is a set of pending events.
type Queue struct {
	tree    meta.Tree
	job     *jobs.Job
	ctx     context.Context // ends with Close
	cancel  context.CancelFunc
	running sync.WaitGroup
	wake    chan struct{}

	mu      sync.Mutex
	pending map[string]bool
	waiting map[string][]chan<- error // the callers of Await, by path
}

// NewQueue returns a queue that collects events until Start is called. follows says what they are about.
func NewQueue(tree meta.Tree, supervisor *jobs.Supervisor, follows string) *Queue {
	job := supervisor.Job(jobs.Spec{Symptom: "changes of " + follows + " cannot be followed", Fix: jobs.FixMetadata})
	q := &Queue{tree: tree, job: job, wake: make(chan struct{}, 1), pending: map[string]bool{}}
	q.waiting = map[string][]chan<- error{}
	q.ctx, q.cancel = context.WithCancel(context.Background())
	return q
}

// Start starts the goroutine that calls handle for each event.
func (q *Queue) Start(handle func(ctx context.Context, path string) error) {
	q.running.Go(func() { q.run(handle) })
}

// Close ends the watches and the handler's goroutine.
func (q *Queue) Close() {
	q.mu.Lock()
	q.cancel()
	q.mu.Unlock()
	q.running.Wait()
}

// Watch adds an event after each change of a node, until stop or Close is called.
func (q *Queue) Watch(path string) (stop func(), err error) {
	ctx, cancel := context.WithCancel(q.ctx)
	changes, err := q.tree.Watch(ctx, path)
	q.mu.Lock() // keeps Close from waiting while a goroutine is added
	defer q.mu.Unlock()
	if err = cmp.Or(err, q.ctx.Err()); err != nil {
		cancel()
		return nil, err
	}
	q.running.Go(func() {
		for range changes {
			q.Notify(path)
		}
	})
	return cancel, nil
}

// Notify adds an event. It does not block.
func (q *Queue) Notify(path string) {
	q.mu.Lock()
	q.pending[path] = true
	q.mu.Unlock()
	select {
	case q.wake <- struct{}{}:
	default:
	}
}

// Await adds an event, and returns the result of its handler.
func (q *Queue) Await(ctx context.Context, path string) error {
	result := make(chan error, 1)
	q.mu.Lock()
	q.waiting[path] = append(q.waiting[path], result)
	q.mu.Unlock()
	q.Notify(path)
	select {
	case err := <-result:
		return err
	case <-ctx.Done():
		return ctx.Err()
	case <-q.ctx.Done():
		return q.ctx.Err()
	}
}

func (q *Queue) takeWaiting(path string) []chan<- error {
	q.mu.Lock()
	defer q.mu.Unlock()
	waiting := q.waiting[path]
	delete(q.waiting, path)
	return waiting
}

// Take removes the pending events and returns them sorted, except that the controller election comes first.
func (q *Queue) Take() (paths []string) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.pending[meta.ControllerPath] {
		paths = append(paths, meta.ControllerPath)
		delete(q.pending, meta.ControllerPath)
	}
	paths = append(paths, slices.Sorted(maps.Keys(q.pending))...)
	clear(q.pending)
	return paths
}

func (q *Queue) run(handle func(context.Context, string) error) {
	defer q.job.Forget()
	var retry <-chan time.Time
	failed := map[string]bool{}
	for {
		select {
		case <-q.ctx.Done():
			return
		case <-q.wake:
		case <-retry:
			retry = nil
			for path := range failed {
				q.Notify(path)
			}
		}
		for _, path := range q.Take() {
			waiting := q.takeWaiting(path) // before the handler reads, so that it sees what they wait for
			end := q.job.Begin()
			err := handle(q.ctx, path)
			end()
			for _, result := range waiting {
				result <- err
			}
			delete(failed, path)
			if err != nil && q.ctx.Err() == nil {
				failed[path] = true
				q.job.Report(fmt.Errorf("%s: %w", path, err))
			}
		}
		if len(failed) == 0 {
			q.job.Report(nil)
		} else if retry == nil {
			retry = time.After(retryDelay)
		}
	}
}
