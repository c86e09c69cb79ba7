package scrub

import (
	"context"
	"errors"
	"time"

	"gregor/broker/internal/replication/replica"
	"gregor/internal/pacing"
)

const (
	// startDelay leaves the disks to a broker that has just started.
	startDelay = time.Minute
	// saveInterval bounds the work that a crash repeats, apart from the segment that was being read.
	saveInterval = 30 * time.Second
	// leastRead is what a shorter read counts as, since it costs a seek all the same.
	leastRead = 64 << 10
)

var errTurnedOff = errors.New("scrubbing is turned off")

// runPasses makes a pass whenever one is due.
func (s *Scrubber) runPasses(ctx context.Context) {
	for ctx.Err() == nil {
		var due <-chan time.Time
		if settings := s.config.Settings().Scrub; settings.BytesPerSecond > 0 {
			s.mu.Lock()
			wait := s.progress.untilDue(time.Now(), settings.Interval)
			s.mu.Unlock()
			due = time.After(max(wait, min(startDelay, settings.Interval)-time.Since(s.started)))
		}
		select {
		case <-ctx.Done():
		case <-s.settingsChanged:
		case <-due:
			s.pass(ctx)
		}
	}
}

// pass checks all partitions in the order of their names, from where the last one was interrupted.
func (s *Scrubber) pass(ctx context.Context) {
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
			_ = s.checkRange(ctx, p, first, p.Log.HighWatermark(), pace, func(_ outcome, next int64) {
				s.advance(p, next)
				if time.Since(saved) >= saveInterval {
					s.saveProgress()
					saved = time.Now()
				}
			}) // a log that is closed or offline is reported elsewhere
			if ctx.Err() != nil {
				return
			}
		}
	}
	s.mu.Lock()
	s.progress.Finished, s.progress.At = time.Now(), nil
	s.finishedMs.Store(s.progress.Finished.UnixMilli())
	s.mu.Unlock()
	s.passes.Add(1)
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
