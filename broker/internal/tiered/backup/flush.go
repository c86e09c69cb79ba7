package backup

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/ctxtime"
	"gregor/broker/internal/core/metatree"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/core/setting"
	"gregor/broker/internal/storage/committed"
)

const flushQuestion relay.Question[flushRequest, struct{}] = "backup.flush"

const (
	// flushTimeout is how long a store that is slow may delay a stop.
	flushTimeout = 15 * time.Second
	// flushAttempts outlast a partition that is being loaded, but hardly delay a cluster whose other nodes are gone.
	flushAttempts = 5
)

type flushRequest struct {
	Final bool `json:"final"` // see recorder.record

	last   bool // only from this broker
	result chan error
}

// Flush has the controller store all that this broker has acknowledged. It is for a broker that stops, and logs a
// failure. It does nothing for a nil Service.
func (s *Service) Flush(ctx context.Context) {
	if s == nil || ctx.Err() != nil || !s.mayBeContinuous() || s.Status().Scope == setting.ScopeTiered {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, flushTimeout)
	defer cancel()
	_, err := s.config.Outage()
	if err == nil {
		s.awaitCommitted(ctx)
		err = s.askToFlush(ctx)
	}
	if err != nil {
		s.config.Logger.Warn("the backup may lack the newest changes; keep this broker's data until it has run again",
			"complete_until", s.Status().Newest, "error", err)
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
		// Without a majority, the controller would wait for the metadata.
		limited, cancel := context.WithTimeout(ctx, time.Second)
		err := metatree.Sync(limited, s.config.Tree)
		cancel()
		if err != nil {
			return fmt.Errorf("reading the metadata: %w", err)
		}
		_, err = relay.Ask(ctx, caller, caller.Cluster().Controller, flushQuestion, flushRequest{Final: final, last: single})
		if silent, _ := errors.AsType[relay.Unreachable](err); silent.Unsupported && s.Status().Scope == "" {
			return nil // an upgrade has not reached the controller yet
		}
		if err == nil || final || ctxtime.Sleep(ctx, firstRetry) != nil {
			return err
		}
	}
}

func (s *Service) answerFlush(ctx context.Context, in flushRequest) (none struct{}, _ error) {
	if !setting.RemoteBackup.Of(s.config.Settings) {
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
