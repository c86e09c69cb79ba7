package remotelog

import (
	"context"
	"errors"
	"time"

	"gregor/broker/internal/core/tierconfig"
	"gregor/broker/internal/storage/copier"
	"gregor/broker/internal/tiered/leader"
	"gregor/broker/internal/tiered/metastore"
	"gregor/broker/internal/tiered/segments"
	"gregor/internal/tierlog"
	"gregor/log"
)

// The kinds of step.
const (
	reviewing = iota
	copying
	confirming
	deleting
	steps
)

// startPatience is how long the metadata may be unavailable after an election before that is logged.
const startPatience = 10 * time.Second

// leaders returns the partitions that this broker leads and that match. match is called with the partition locked.
func (s *Service) leaders(match func(*partition) bool) (found []*partition) {
	for _, p := range *s.partitions.Load() {
		p.mu.Lock()
		if p.session != nil && match(p) {
			found = append(found, p)
		}
		p.mu.Unlock()
	}
	return found
}

func (s *Service) planReviews(context.Context) []*partition {
	if s.topicsChanged.Swap(false) {
		s.track()
	}
	if s.startsMoved.Swap(false) { // one checkpoint for all partitions
		if s.config.CheckpointStarts() != nil {
			s.startsMoved.Store(true)
		}
		if s.config.Maintenance.RetentionBegun() {
			s.config.Maintenance.CheckRetention()
		}
	}
	return s.leaders(func(p *partition) bool {
		return !p.session.Claimed() || p.errs[reviewing] != nil || p.reviewed != p.outline() ||
			time.Since(p.reviewedAt) >= tierconfig.Of(s.config.Settings).TaskInterval
	})
}

func (s *Service) review(ctx context.Context, p *partition) copier.Outcome {
	seen, claimed := p.outline(), p.session.Claimed()
	work, err := p.session.Review(ctx)
	p.mu.Lock()
	before := p.work
	p.work, p.reviewed, p.reviewedAt = work, seen, time.Now()
	if !work.Copy {
		p.errs[copying] = nil
	}
	if !work.Delete {
		p.errs[deleting] = nil
	}
	p.mu.Unlock()
	if work.Copy && !before.Copy {
		s.copies.Check()
	}
	if !claimed && p.session.SameLog() {
		s.config.Maintenance.CheckLocalRetention()
	}
	return s.outcome(ctx, p, reviewing, false, err)
}

func (s *Service) planCopies(context.Context) []*partition {
	return s.leaders(func(p *partition) bool { return p.work.Copy })
}

func (s *Service) copy(ctx context.Context, p *partition) copier.Outcome {
	advanced, err := p.session.Copy(ctx)
	if errors.Is(err, leader.ErrLeftovers) {
		return copier.Idle // the deletions have the error and the backoff
	}
	return s.outcome(ctx, p, copying, advanced, err)
}

func (s *Service) planDeletions(context.Context) []*partition {
	due := s.leaders(func(p *partition) bool { return p.work.Delete })
	removers := map[segments.Partition]*partition{}
	for _, id := range s.metadata.Deleted() {
		p := s.removers[id]
		if p == nil {
			p = &partition{id: id, session: leader.NewRemover(&s.shared, s.metadata.Open(id))}
		}
		removers[id], due = p, append(due, p)
	}
	s.removers = removers
	return due
}

func (s *Service) delete(ctx context.Context, p *partition) copier.Outcome {
	advanced, err := p.session.Delete(ctx)
	return s.outcome(ctx, p, deleting, advanced, err)
}

// outcome records the result of a step.
func (s *Service) outcome(ctx context.Context, p *partition, step int, advanced bool, err error) copier.Outcome {
	if err != nil && (ctx.Err() != nil || overtaken(err) || p.replica != nil && p.Err() != nil) {
		s.topicsChanged.Store(true)
		return copier.Failed
	}
	p.mu.Lock()
	p.errs[step] = err
	p.mu.Unlock()
	switch {
	case err == nil && advanced:
		return copier.Advanced
	case err == nil:
		return copier.Idle
	}
	s.failures[step].Add(1)
	if (step != reviewing || time.Since(p.since) > startPatience) && s.alarm.Allow() {
		s.config.Logger.Error([steps]string{
			reviewing:  "tiered storage cannot work on a partition, whose segments stay on the disk",
			copying:    "segments cannot be copied to the store, and stay on the disk",
			confirming: "copies cannot be found in the store, so their segments stay on the disk",
			deleting:   "segments cannot be deleted from the store yet",
		}[step], "topic", p.id.Topic, "partition", p.id.Index, "error", err)
	}
	return copier.Failed
}

// overtaken reports whether a step has failed only because the log has moved on.
func overtaken(err error) bool {
	return errors.Is(err, leader.ErrEnded) || errors.Is(err, log.ErrClosed) || errors.Is(err, log.ErrSegmentChanged) ||
		errors.Is(err, log.ErrOffsetOutOfRange) || errors.Is(err, tierlog.ErrNotClosed)
}

// poll refreshes the views: at once those that wait for a copy, and the others once in a task interval.
func (s *Service) poll(ctx context.Context) []*partition {
	var journals []*metastore.Journal
	copied := map[*partition]int64{}
	for _, p := range *s.partitions.Load() {
		known := p.journal.Known()
		waits := p.session == nil && p.role.enabled && p.newest() < p.outline().closed-1
		if p.wanted.Swap(false) || waits || known.Err != nil || known.At.Before(p.since) ||
			time.Since(known.At) >= tierconfig.Of(s.config.Settings).TaskInterval {
			journals, copied[p] = append(journals, p.journal), p.recordedBelow()
		}
	}
	s.metadata.Refresh(ctx, journals)
	for p, before := range copied {
		if p.finishPurge(); p.recordedBelow() > before {
			s.config.Maintenance.CheckLocalRetention()
		}
	}
	return nil
}

func (s *Service) announce(ctx context.Context) []*partition {
	if err := s.metadata.AnnounceDeletions(ctx); err != nil && ctx.Err() == nil && s.alarm.Allow() {
		s.config.Logger.Warn("segments of deleted topics stay in the store for now", "error", err)
	}
	return nil
}
