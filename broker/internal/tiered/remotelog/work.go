package remotelog

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"gregor/broker/internal/storage/copier"
	"gregor/broker/internal/tiered/leader"
	"gregor/broker/internal/tiered/metastore"
	"gregor/broker/internal/tiered/segments"
	"gregor/internal/config"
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

func (s *Service) planReviews(context.Context) ([]*partition, error) {
	if concerned := s.takeChanges(); s.topicsChanged.Swap(false) || concerned {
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
			time.Since(p.reviewedAt) >= config.RemoteTaskInterval.Of(s.config.Settings)
	}), nil
}

func (s *Service) review(ctx context.Context, p *partition) (copier.Outcome, error) {
	seen, claimed := p.outline(), p.session.Claimed()
	work, err := p.session.Review(ctx)
	p.mu.Lock()
	before := p.work
	p.work, p.reviewed, p.reviewedAt = work, seen, time.Now()
	if !work.Copy {
		p.errs[copying] = nil
		p.jobs[copying].Forget()
	}
	if !work.Delete {
		p.errs[deleting] = nil
		p.jobs[deleting].Forget()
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

func (s *Service) planCopies(context.Context) ([]*partition, error) {
	return s.leaders(func(p *partition) bool { return p.work.Copy }), nil
}

func (s *Service) copy(ctx context.Context, p *partition) (copier.Outcome, error) {
	advanced, err := p.session.Copy(ctx)
	if errors.Is(err, leader.ErrLeftovers) {
		return copier.Idle, nil // the deletions have the error and the backoff
	}
	return s.outcome(ctx, p, copying, advanced, err)
}

func (s *Service) planDeletions(context.Context) ([]*partition, error) {
	if s.config.ReadOnly {
		return nil, nil
	}
	due := s.leaders(func(p *partition) bool { return p.work.Delete })
	previous, removers := *s.removers.Load(), map[segments.Partition]*partition{}
	for _, id := range s.metadata.Deleted() {
		p := previous[id]
		if p == nil {
			p = &partition{id: id, session: leader.NewRemover(&s.shared, s.metadata.Open(id))}
			p.jobs[deleting] = s.newJob(deleting, p)
		}
		removers[id], due = p, append(due, p)
	}
	for id, p := range previous {
		p.ended.Store(removers[id] == nil)
	}
	s.removers.Store(&removers)
	return due, nil
}

// Deleting reports whether the store may still have segments that this broker is to delete now.
func (s *Service) Deleting() bool {
	if !s.metadata.Loaded() {
		return true
	}
	removers := *s.removers.Load()
	for _, id := range s.metadata.Deleted() {
		if p := removers[id]; p == nil || p.session.Deleting() {
			return true
		}
	}
	return slices.ContainsFunc(s.leaders(func(*partition) bool { return true }), func(p *partition) bool {
		return p.session.Deleting()
	})
}

func (s *Service) delete(ctx context.Context, p *partition) (copier.Outcome, error) {
	advanced, err := p.session.Delete(ctx)
	return s.outcome(ctx, p, deleting, advanced, err)
}

// outcome records the result of a step.
func (s *Service) outcome(
	ctx context.Context, p *partition, step int, advanced bool, err error,
) (copier.Outcome, error) {
	if err != nil && (ctx.Err() != nil || overtaken(err) || p.replica != nil && p.Err() != nil) {
		s.topicsChanged.Store(true)
		return copier.Failed, nil
	}
	p.mu.Lock()
	p.errs[step] = err
	p.mu.Unlock()
	switch {
	case err == nil && advanced:
		return copier.Advanced, nil
	case err == nil:
		return copier.Idle, nil
	}
	s.failures[step].Add(1)
	return copier.Failed, err
}

// overtaken reports whether a step has failed only because the log has moved on.
func overtaken(err error) bool {
	return errors.Is(err, leader.ErrEnded) || errors.Is(err, log.ErrClosed) || errors.Is(err, log.ErrSegmentChanged) ||
		errors.Is(err, log.ErrOffsetOutOfRange) || errors.Is(err, log.ErrNotClosed)
}

// poll refreshes the views: at once those that wait for a copy, and the others once in a task interval.
func (s *Service) poll(ctx context.Context) ([]*partition, error) {
	var journals []*metastore.Journal
	copied := map[*partition]int64{}
	for _, p := range *s.partitions.Load() {
		known := p.journal.Known()
		waits := p.session == nil && p.role.enabled && p.newest() < p.outline().closed-1
		if p.wanted.Swap(false) || waits || known.Err != nil || known.At.Before(p.since) ||
			time.Since(known.At) >= config.RemoteTaskInterval.Of(s.config.Settings) {
			journals, copied[p] = append(journals, p.journal), p.recordedBelow()
		}
	}
	s.metadata.Refresh(ctx, journals)
	var err error
	for p, before := range copied {
		err = cmp.Or(err, p.journal.Known().Err)
		p.finishPurge()
		if p.recordedBelow() > before {
			s.config.Maintenance.CheckLocalRetention()
		}
	}
	return nil, err
}

func (s *Service) announce(ctx context.Context) ([]*partition, error) {
	return nil, s.metadata.AnnounceDeletions(ctx)
}
