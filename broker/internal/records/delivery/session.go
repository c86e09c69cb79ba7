package delivery

import (
	"context"
	"errors"
	"math"
	"time"

	"gregor/broker/internal/records/delivery/timetable"
	"gregor/internal/limits/backoff"
	"gregor/log"
)

const (
	// roundInterval is the least time between two rounds that are not full. Each round costs two syncs.
	roundInterval = 10 * time.Millisecond
	// settleDelay is how long after the last round its completion is stored, unless another round follows.
	settleDelay = 100 * time.Millisecond
	// clockInterval is the longest sleep while records wait. Timers do not notice that the wall clock jumps.
	clockInterval = 5 * time.Second
)

// session is the work of a worker from one load of the progress to the first error that a retry cannot mend.
//
// Its goroutine reads the log and plans rounds, while a task on a second goroutine stores and writes the last one.
type session struct {
	*worker
	version int64 // of the stored progress; the task has it while there is one
	table   *timetable.Table
	// backlog is where the log ended at the start. It is read first, so that overdue records go in order.
	backlog    int64
	unfinished *intent // the round to repeat first
	last       *intent // the latest round of this session's own
	// unreadSince is when the target's keys first could not be read, or zero if they could at the last attempt.
	unreadSince time.Time
	// upgraded says whether all brokers could repeat a round with a hash, as of upgradeChecked.
	upgraded       bool
	upgradeChecked time.Time

	task      chan error // gets the result of the task; nil while there is none
	round     *round     // what the task delivers, if anything
	completed bool       // a task has succeeded

	blocked   backoff.Backoff
	nextRound time.Time // no round is planned earlier
	settleAt  time.Time // zero if the stored progress has no round
}

func (s *session) run(ctx context.Context) error {
	end := s.job.Begin()
	stored, err := s.claim(ctx)
	end()
	if err != nil {
		return err
	}
	var step *timetable.Step
	if s.unfinished = stored.Round; stored.Round != nil {
		step = &stored.Round.Step
	}
	rule := timetable.Rule{AfterMs: s.settings.AfterMs}
	s.table, s.backlog = timetable.New(rule, stored.Cursor, step, s.engine.budget()), s.partition.Log.LastStable()

	ctx, cancel := context.WithCancel(ctx)
	grown, timer := make(log.Signal, 1), time.NewTimer(0)
	defer func() {
		cancel()
		if s.task != nil {
			<-s.task
		}
		timer.Stop()
		s.partition.Log.Unwatch(grown)
	}()
	for err == nil {
		s.table.SetBudget(s.engine.budget())
		s.trim()
		if err := s.startTask(ctx); err != nil {
			return err
		}
		s.publish()
		err = s.await(ctx, grown, timer)
	}
	return err
}

func (s *session) trim() {
	start, restored := s.partition.Log.StartOffset(), s.caughtUp()
	if dropped := s.table.Trim(start); dropped > 0 && restored {
		s.logger.Warn("waiting records were deleted, and are not delivered", "records", dropped, "below_offset", start)
	}
}

func (s *session) caughtUp() bool { return s.table.Restored() && s.table.Scanned() >= s.backlog }

// startTask starts what is to be stored or written next, if its time has come.
func (s *session) startTask(ctx context.Context) error {
	if s.task != nil || !s.caughtUp() {
		return nil
	}
	now, began := s.engine.now(), time.Now()
	switch {
	case s.unfinished != nil:
		r := newRound(s.table.Unfinished(), s.unfinished, s.partition.Index)
		s.unfinished = nil
		s.start(r, func() error { return s.deliver(ctx, r) })
	case s.table.Ready(now) && !began.Before(s.nextRound):
		r, err := s.plan(ctx, now)
		if errors.Is(err, errReread) {
			return err
		}
		if err != nil {
			s.nextRound = began.Add(s.failed(&s.blocked, began, err))
			return nil
		}
		if !s.table.Ready(now) {
			s.nextRound = began.Add(roundInterval)
		}
		s.start(r, func() error {
			if err := s.save(ctx, r.cursor, r.intent); err != nil {
				return err
			}
			return s.deliver(ctx, r)
		})
	case !s.settleAt.IsZero() && !began.Before(s.settleAt):
		cursor := s.table.Cursor()
		s.start(nil, func() error { return s.save(ctx, cursor, nil) })
	case s.table.NextDue() > now: // nothing is overdue, also if the records in the way have been deleted
		s.blocked.Reset()
		s.succeeded()
	}
	return nil
}

func (s *session) start(r *round, task func() error) {
	done := make(chan error, 1)
	s.task, s.round, s.settleAt = done, r, time.Time{}
	go func() {
		defer s.job.Begin()()
		done <- task()
	}()
}

func (s *session) finish(ctx context.Context, err error) error {
	r := s.round
	s.task, s.round = nil, nil
	if withdrawsRound(err) {
		// The next session finds the round's records waiting again.
		return errors.Join(err, s.save(ctx, r.cursor, nil))
	}
	if err != nil {
		return err
	}
	s.completed = true
	if r != nil {
		s.settleAt = time.Now().Add(settleDelay)
		s.blocked.Reset()
	}
	if !s.blocked.Reached(minBackoff) {
		s.succeeded()
	}
	return nil
}

// publish tells retention and the metrics what waits.
func (s *session) publish() {
	floor, waiting, due := s.table.Floor(), s.table.Waiting(), s.table.NextDue()
	if r := s.round; r != nil && r.records > 0 {
		floor, waiting, due = min(floor, r.firstOffset), waiting+int64(r.records), min(due, r.firstDue)
	}
	if s.unfinished == nil {
		s.partition.SetFirstUndelivered(floor)
	}
	s.report(waiting, due)
}

// await waits for the next event, or else reads a piece of the log if there is a need and it is this worker's turn.
func (s *session) await(ctx context.Context, grown log.Signal, timer *time.Timer) error {
	now := s.engine.now()
	crowded := s.caughtUp() && s.table.Crowded(now)
	scan := !crowded && s.partition.Log.Watch(grown, s.table.Scanned()+1, log.ToLastStable)
	refill := s.caughtUp() && s.table.RefillAt() <= now
	var turn chan struct{}
	if scan || refill {
		turn = s.engine.reading
	}
	timer.Reset(s.idleTime(now, refill))
	select {
	case <-ctx.Done():
		return ctx.Err()
	case err := <-s.task:
		return s.finish(ctx, err)
	case turn <- struct{}{}:
		defer func() { <-turn }()
		defer s.job.Begin()()
		return s.read(scan, refill)
	case <-grown:
	case <-timer.C:
	}
	return nil
}

// idleTime returns how long nothing has to be done unless the log grows or the task ends.
func (s *session) idleTime(now int64, refilling bool) time.Duration {
	idle := time.Duration(math.MaxInt64)
	if !s.caughtUp() {
		return idle
	}
	until := func(t int64) time.Duration {
		return time.Duration(min(max(t, now), now+clockInterval.Milliseconds())-now) * time.Millisecond
	}
	if s.table.Waiting() > 0 && !refilling {
		idle = until(s.table.RefillAt())
	}
	if s.task != nil {
		return idle
	}
	if due := s.table.NextDue(); s.table.Ready(now) || due > now && s.table.Waiting() > 0 {
		idle = min(idle, max(until(due), time.Until(s.nextRound)))
	}
	if !s.settleAt.IsZero() {
		idle = min(idle, time.Until(s.settleAt))
	}
	return idle
}
