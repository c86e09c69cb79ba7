package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/metatree"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/storage/committed"
	"gregor/broker/internal/tiered/objectstore"
	"gregor/broker/internal/tiered/owner"
	"gregor/internal/config"
	"gregor/internal/limits/backoff"
)

const flushQuestion relay.Question[flushRequest, struct{}] = "backup.flush"

const (
	// flushTimeout is how long a store that hangs may delay a stop.
	flushTimeout = 15 * time.Second
	// flushAttempts outlast a partition that is being loaded, but hardly delay a cluster whose other nodes are gone.
	flushAttempts = 5
	// progressInterval is the time between two calls of Config.Progress.
	progressInterval = 5 * time.Second
)

const incompleteAdvice = "the backup may lack the newest changes; keep this broker's data until it has run again"

type flushRequest struct {
	Final bool `json:"final"` // see recorder.record

	last   bool // only from this broker
	result chan error
}

// Flush has the controller store all that this broker has acknowledged. It is for a broker that stops, and logs a
// failure. A single broker may have the only copy, so it outlasts a deadline of ctx while its uploads make progress.
// Flush does nothing for a nil Service.
func (s *Service) Flush(ctx context.Context) error {
	if s == nil || errors.Is(ctx.Err(), context.Canceled) || !s.mayBeContinuous() || s.Status().Scope == config.ScopeTiered {
		return nil
	}
	err := s.flush(ctx)
	if err == nil {
		return nil
	}
	s.warnOfIncomplete(err)
	if !s.isContinuous() {
		return nil
	}
	return fmt.Errorf("%s: %w", incompleteAdvice, err)
}

func (s *Service) flush(ctx context.Context) error {
	if _, outage := s.config.Outage(); outage != nil && !s.isContinuous() {
		return outage
	}
	ctx, cancel := s.flushContext(ctx)
	defer cancel()
	s.awaitCommitted(ctx)
	if err := s.askToFlush(ctx); err != nil {
		return cmp.Or(context.Cause(ctx), err)
	}
	return nil
}

// StoreMoment has the controller store a moment now. Status then has its time.
func (s *Service) StoreMoment(ctx context.Context) error {
	caller := s.config.Asking.Self()
	_, err := relay.Ask(ctx, caller, caller.Cluster().Controller, flushQuestion, flushRequest{})
	return err
}

func (s *Service) warnOfIncomplete(cause error) {
	s.config.Logger.Warn(incompleteAdvice, "complete_until", s.Status().Newest, "error", cause)
}

// isContinuous is false while the store may have the scope tiered, which promises no last backup. A broker that
// restores itself is about to lose its disk, so it does not take that chance.
func (s *Service) isContinuous() bool {
	if s.Status().Scope == "" && config.RestoreIfEmpty.Of(s.config.Settings) != "false" {
		return true
	}
	return cmp.Or(s.Status().Scope, config.BackupScope.Of(s.config.Current())) == config.ScopeAll
}

// storeMayReturn reports whether the store has an outage that is worth waiting out.
func (s *Service) storeMayReturn() bool {
	_, err := s.config.Outage()
	return objectstore.IsOutage(err) && !errors.Is(err, owner.ErrTakenOver)
}

func (s *Service) flushContext(parent context.Context) (context.Context, func()) {
	if s.config.Settings.InCluster() {
		return context.WithTimeout(parent, flushTimeout)
	}
	ctx, cancel := context.WithCancelCause(context.WithoutCancel(parent))
	stop := context.AfterFunc(parent, func() {
		if errors.Is(parent.Err(), context.Canceled) {
			cancel(nil)
		}
	})
	stalled := time.AfterFunc(flushTimeout, func() { cancel(fmt.Errorf("the store has taken nothing for %v", flushTimeout)) })
	s.stalled.Store(stalled)
	return ctx, func() {
		stop()
		stalled.Stop()
		cancel(nil)
	}
}

// noteProgress is called whenever the store takes some new records.
func (s *Service) noteProgress() {
	s.job.Progress()
	stalled := s.stalled.Load()
	if stalled == nil {
		return
	}
	stalled.Reset(flushTimeout)
	now, last := time.Now().UnixMilli(), s.reportedAt.Load()
	if s.config.Progress != nil && max(now-last, last-now) >= progressInterval.Milliseconds() &&
		s.reportedAt.CompareAndSwap(last, now) {
		s.config.Progress("uploading the last records to the backup")
	}
}

// awaitCommitted gives the records that were acknowledged with acks=1 a moment to reach the high watermark.
func (s *Service) awaitCommitted(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, relay.GatherTimeout)
	defer cancel()
	for _, t := range s.config.Catalog.Unsorted() {
		for _, p := range t.Partitions() {
			if p.CheckLeader() == nil && p.CheckMinISR() == nil {
				committed.Wait(ctx, committed.ReadUncommitted, committed.Position{Log: p.Log, Offset: p.Log.EndOffset() - 1})
			}
		}
	}
}

func (s *Service) askToFlush(ctx context.Context) error {
	caller, single := s.config.Asking.Self(), !s.config.Settings.InCluster()
	for attempt := 1; ; attempt++ {
		final := attempt == flushAttempts
		if err := s.syncTree(ctx); err != nil {
			return fmt.Errorf("reading the metadata: %w", err)
		}
		_, err := relay.Ask(ctx, caller, caller.Cluster().Controller, flushQuestion, flushRequest{Final: final, last: single})
		if silent, _ := errors.AsType[relay.Unreachable](err); silent.Unsupported && s.Status().Scope == "" {
			return nil // the controller runs Apache Kafka, or has not got the bucket yet
		}
		if errors.Is(err, errCatchingUp) || single && s.storeMayReturn() {
			attempt--
		}
		if err == nil || attempt == flushAttempts || backoff.Sleep(ctx, firstRetry) != nil {
			return err
		}
	}
}

// syncTree fails soon without a majority, for which the controller would wait. It outlasts an election.
func (s *Service) syncTree(ctx context.Context) error {
	for {
		limited, cancel := context.WithTimeout(ctx, time.Second)
		err := metatree.Sync(limited, s.config.Tree)
		cancel()
		if err == nil || s.config.Voters == nil || s.lacksMajority(ctx) || backoff.Sleep(ctx, firstRetry) != nil {
			return err
		}
	}
}

func (s *Service) answerFlush(ctx context.Context, in flushRequest) (none struct{}, _ error) {
	if !config.RemoteBackup.Of(s.config.Settings) {
		return none, errors.New("the controller has gregor.remote.backup=false")
	}
	in.result = make(chan error, 1)
	for requests := s.flushes; ; requests = nil {
		select {
		case requests <- in:
		case err := <-in.result:
			return none, err
		case <-s.lifetime.Done():
			return none, kerr.NotController
		case <-ctx.Done():
			return none, ctx.Err()
		}
	}
}
