package scrub

import (
	"context"
	"errors"
	"fmt"
	"time"

	"gregor/broker/internal/core/jobs"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/limits/pacing"
)

const (
	// startDelay leaves the disks to a broker that has just started.
	startDelay = time.Minute
	// saveInterval bounds the work that a crash repeats, apart from the segment that was being read.
	saveInterval = 30 * time.Second
	// recheckInterval is the pause before a segment that could not be read is tried again.
	recheckInterval = 30 * time.Second
	// leastRead is what a shorter read counts as, since it costs a seek all the same.
	leastRead = 64 << 10
)

var errTurnedOff = errors.New("scrubbing is turned off")

func scrubSpec() jobs.Spec {
	return jobs.Spec{
		Symptom: "segments cannot be checked for damage",
		Fix:     jobs.FixDisk,
		Quiet:   jobs.LocalGrace, // read logs each failure
		Grace:   jobs.LocalGrace,
	}
}

// runPasses makes a pass whenever one is due.
func (s *Scrubber) runPasses(ctx context.Context) {
	job := s.config.Jobs.Job(scrubSpec())
	job.Moot = func() bool { return s.config.Settings().Scrub.BytesPerSecond == 0 }
	var failed []place
	for ctx.Err() == nil {
		var due, retry <-chan time.Time
		if settings := s.config.Settings().Scrub; settings.BytesPerSecond > 0 {
			s.mu.Lock()
			wait := s.progress.untilDue(time.Now(), settings.Interval)
			s.mu.Unlock()
			due = time.After(max(wait, min(startDelay, settings.Interval)-time.Since(s.started)))
			if len(failed) > 0 {
				retry = time.After(recheckInterval)
			}
		}
		select {
		case <-ctx.Done():
			return
		case <-s.settingsChanged:
		case <-retry:
		case <-due:
			failed = s.pass(ctx)
		}
		var err error
		failed, err = s.recheck(ctx, failed)
		job.Report(err)
	}
}

// recheck tries the segments that a pass could not read, and returns those from the first that fails again.
func (s *Scrubber) recheck(ctx context.Context, failed []place) (left []place, err error) {
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	pace := s.pacer(ctx, stop)
	for i, at := range failed {
		if p := s.find(at.Topic, at.Partition); p != nil {
			_ = s.checkRange(ctx, p, at.Offset, at.Offset+1, pace, func(o outcome, _ int64) { err = o.failure })
		}
		if err != nil {
			return failed[i:], fmt.Errorf("partition %s-%d: %w", at.Topic, at.Partition, err)
		}
	}
	return nil, nil
}

// pass checks all partitions in the order of their names, from where the last one was interrupted. It returns the
// segments that it could not read.
func (s *Scrubber) pass(ctx context.Context) (failed []place) {
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	defer s.saveProgress()
	s.mu.Lock()
	if s.progress.At == nil {
		s.progress.Started, s.progress.At = time.Now(), &place{}
	}
	from := *s.progress.At
	s.mu.Unlock()
	saved := time.Now()
	pace := s.pacer(ctx, stop)
	for _, t := range s.catalog.All() {
		for _, known := range t.Partitions() {
			p := s.find(t.Name, known.Index) // a pass can take days
			first, wanted := from.startOf(t.Name, known.Index)
			if p == nil || !wanted {
				continue
			}
			_ = s.checkRange(ctx, p, first, p.Log.HighWatermark(), pace, func(o outcome, next int64) {
				if o.failure != nil {
					failed = append(failed, place{t.Name, p.Index, next - 1})
				}
				s.advance(p, next)
				if time.Since(saved) >= saveInterval {
					s.saveProgress()
					saved = time.Now()
				}
			}) // a log that is closed or offline is reported elsewhere
			_, _ = s.checkRemote(ctx, p) // it notes damage and failures itself
			if ctx.Err() != nil {
				return nil
			}
		}
	}
	s.mu.Lock()
	s.progress.Finished, s.progress.At = time.Now(), nil
	s.finishedMs.Store(s.progress.Finished.UnixMilli())
	s.mu.Unlock()
	s.passes.Add(1)
	return failed
}

func (s *Scrubber) advance(p *replica.Partition, next int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.progress.At = &place{Topic: p.Topic.Name, Partition: p.Index, Offset: next}
}

// pacer returns a log.ScrubOptions.Pace that follows the settings, and calls stop when scrubbing is turned off.
func (s *Scrubber) pacer(ctx context.Context, stop context.CancelCauseFunc) func(int) error {
	return newPacer(ctx, func() int64 {
		rate := s.config.Settings().Scrub.BytesPerSecond
		if rate == 0 {
			stop(errTurnedOff)
		}
		return rate
	})
}

// newPacer returns a function that waits until the bytes of a read have taken their time. A rate of 0 is no limit.
func newPacer(ctx context.Context, rate func() int64) func(bytes int) error {
	var pacer pacing.Pacer
	return func(bytes int) error { return pacer.Wait(ctx, max(bytes, leastRead), rate) }
}
