package backupapi

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/tiered/objectstore"
	"gregor/internal/protocol"
)

const (
	// maxTasks bounds the memory of the downloads.
	maxTasks = 4
	// pollWait is how long an answer waits for a result, and abandonAfter how long a task lasts without a question.
	pollWait     = 500 * time.Millisecond
	abandonAfter = 2 * time.Minute
)

// taskKey includes the resource whose rights are checked at each question, so that an id opens no other task.
type taskKey struct {
	id       string
	resource api.Resource
}

// task is work whose results a command fetches one by one.
type task struct {
	store       objectstore.Store // waits out failures
	done, total atomic.Int64
	waiting     atomic.Pointer[string]

	results chan protocol.BackupResult
	err     error // set before results is closed
	sent    atomic.Int64
	cancel  context.CancelFunc
	abandon *time.Timer
}

// work is what a task does.
type work func(context.Context, *task) error

func (t *task) emit(ctx context.Context, result protocol.BackupResult) error {
	select {
	case t.results <- result:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// poll starts the task if it is new, and returns its next result or its progress.
func (s *Service) poll(
	ctx context.Context, asked protocol.BackupTask, resource api.Resource, do work,
) (p protocol.BackupProgress, _ error) {
	key := taskKey{asked.ID, resource}
	if asked.Cancel {
		s.end(key)
		return p, nil
	}
	t, err := s.find(key, asked.Received, do)
	if err != nil {
		return p, err
	}
	select {
	case result, open := <-t.results:
		if !open {
			s.end(key)
			return protocol.BackupProgress{Finished: true}, t.err
		}
		t.sent.Add(1)
		p.Result = &result
	case <-ctx.Done():
	case <-time.After(pollWait):
	}
	if cause := t.waiting.Swap(nil); cause != nil {
		p.Waiting = *cause
	}
	p.Done, p.Total = t.done.Load(), t.total.Load()
	return p, nil
}

func (s *Service) find(key taskKey, received int, do work) (*task, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch t := s.tasks[key]; {
	case t != nil && t.sent.Load() == int64(received):
		t.abandon.Reset(abandonAfter)
		return t, nil
	case t != nil || received != 0 || s.tasks == nil:
		return nil, kafkaerr.New(kerr.InvalidRequest, "the broker has stopped or lost touch with the command; run it again")
	case s.config.Store == nil:
		return nil, kafkaerr.New(kerr.InvalidRequest,
			"this broker has no backup; start it with --backup URL, or with gregor.remote.url in its file")
	case len(s.tasks) >= maxTasks:
		return nil, kafkaerr.New(kerr.ThrottlingQuotaExceeded,
			"%d other commands are reading the backup; try again when one has ended", maxTasks)
	}
	ctx, cancel := context.WithCancel(context.Background())
	t := &task{results: make(chan protocol.BackupResult, 1), cancel: cancel}
	t.store = objectstore.Retrying(s.config.Store, func(cause error) { t.waiting.Store(new(cause.Error())) })
	t.abandon = time.AfterFunc(abandonAfter, func() { s.end(key) })
	s.tasks[key] = t
	s.running.Go(func() {
		defer close(t.results)
		if err := do(ctx, t); err != nil {
			t.err = kafkaerr.New(kerr.InvalidRequest, "%v", err)
		}
	})
	return t, nil
}

func (t *task) stop() {
	t.abandon.Stop()
	t.cancel()
}

func (s *Service) end(key taskKey) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if t := s.tasks[key]; t != nil {
		t.stop()
		delete(s.tasks, key)
	}
}

// Stop ends all tasks and waits for them.
func (s *Service) Stop() {
	s.mu.Lock()
	for _, t := range s.tasks {
		t.stop()
	}
	s.tasks = nil
	s.mu.Unlock()
	s.running.Wait()
}
