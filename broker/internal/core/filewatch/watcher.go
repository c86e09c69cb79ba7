package filewatch

import (
	"context"
	"errors"
	"sync"
	"time"

	"gregor/broker/internal/core/jobs"
	"gregor/internal/problem"
)

const (
	// Interval is the time between polls. Files must stay the same for that long, so that their writer can finish.
	Interval = time.Second
	// RetryInterval is the time between reloads of unchanged files, which permissions or the date may make usable.
	RetryInterval = 10 * time.Second
)

// Source is a group of files that are loaded together.
type Source struct {
	// Files returns their paths, which may change.
	Files func() []string
	// Reload puts the files into effect, or keeps the previous secrets and fails. It must have no effect if nothing
	// has changed.
	Reload func() error
}

type reported struct{ error }

func (r reported) Unwrap() error { return r.error }

// Reported marks an error of Source.Reload for which the source raises a problem of its own.
func Reported(err error) error { return reported{err} }

// Watcher reloads sources in the order in which they were added.
type Watcher struct {
	jobs *jobs.Supervisor

	mu      sync.Mutex
	sources []*watched
}

type watched struct {
	Source
	job  *jobs.Job
	seen Versions  // at the last poll
	due  time.Time // of the next reload
}

// New returns a Watcher without sources.
func New(supervisor *jobs.Supervisor) *Watcher { return &Watcher{jobs: supervisor} }

// Add watches a source whose owner has loaded it.
func (w *Watcher) Add(s Source) {
	job := w.jobs.Job(jobs.Spec{
		Kind: problem.RenewalRejected, Symptom: "changed secrets cannot be loaded, so the previous ones stay in use",
		Fix:   "correct the files or put the old ones back before you restart the broker",
		Grace: RetryInterval / 2, // a store and its password may arrive one after the other
	})
	w.mu.Lock()
	defer w.mu.Unlock()
	w.sources = append(w.sources, &watched{Source: s, job: job})
}

// Start polls until stop is called.
func (w *Watcher) Start() (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	job := w.jobs.Job(jobs.Spec{Symptom: "files with secrets cannot be checked", Fix: "check their file system"})
	running.Go(func() {
		job.Run(ctx, jobs.Every(Interval), func(context.Context) error {
			w.poll()
			return nil // each source reports its own failures
		})
	})
	return func() {
		cancel()
		running.Wait()
	}
}

func (w *Watcher) poll() {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, s := range w.sources {
		if files := Stat(s.Files()...); !files.Equal(s.seen) {
			s.seen = files
			s.due = time.Now()
		} else if !time.Now().Before(s.due) {
			_ = s.reload() // its job has the error
		}
	}
}

// Reload reloads all sources at once, and returns why any of them keeps its previous secrets.
func (w *Watcher) Reload() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	var errs []error
	for _, s := range w.sources {
		errs = append(errs, s.reload())
	}
	return errors.Join(errs...)
}

func (s *watched) reload() error {
	err := s.Reload()
	s.due = time.Now().Add(RetryInterval)
	if _, ok := errors.AsType[reported](err); ok {
		s.job.Forget()
	} else {
		s.job.Report(err)
	}
	return err
}
