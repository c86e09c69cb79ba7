package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/config"
	"gregor/internal/config/systemtopic"
	"gregor/internal/limits/backoff"
)

// ErrNodeIncomplete is the error of Leave. The backup lacks records that no other node is going to store.
var ErrNodeIncomplete = errors.New(incompleteAdvice)

var errNoMajority = errors.New("no majority of the quorum is running")

// Leave is Flush for a node of a cluster, which also has to call handOver. While the cluster goes on, the node takes
// writes until other brokers lead its partitions. The last moment comes first if the stop ends the majority, or leaves
// too few replicas for a new leader to learn which records are committed.
func (s *Service) Leave(ctx context.Context, handOver func(context.Context)) error {
	if s == nil || ctx.Err() != nil || !s.mayBeContinuous() || s.Status().Scope == config.ScopeTiered {
		handOver(ctx)
		return nil
	}
	s.phase.Store(flushing)
	held := s.writes.isHeld()
	err := errNoMajority
	if s.isMajority(s.prepareClusterStop(ctx).running) {
		err = s.flush(ctx) // leaves little to the last one
	}
	if !s.isContinuous() {
		if err != nil {
			s.warnOfIncomplete(err)
		}
		s.phase.Store(flushed)
		handOver(ctx)
		return nil
	}
	last := !s.isMajority(s.prepareClusterStop(ctx).serving) // others may have begun to stop meanwhile
	if last || err == nil && s.handOverEndsCommits() {
		defer handOver(ctx)
	} else {
		handOver(ctx)
	}
	defer s.awaitOtherFlushes(ctx)
	s.config.CloseHTTP(ctx)
	s.writes.close()
	missing, err := s.flushUpTo(ctx, s.readEnds())
	if err == nil || held && len(missing) == 0 { // the node that ended the majority has stored everything
		return nil
	}
	s.warnOfIncomplete(err)
	for _, p := range missing {
		if last || p.Leadership().IsLeader {
			return fmt.Errorf("%w: partition %s: %w", ErrNodeIncomplete, p.ID(), err)
		}
	}
	return nil
}

// handOverEndsCommits reports whether a partition would get a new leader with less than min.insync.replicas.
func (s *Service) handOverEndsCommits() bool {
	for p := range s.readEnds() {
		if l := p.Leadership(); l.IsLeader && len(l.ISR) > 1 && len(l.ISR) <= int(p.Topic.Config().MinInsyncReplicas) {
			return true
		}
	}
	return false
}

// withHalfOfTheTime leaves the other half to the rest of the stop.
func withHalfOfTheTime(ctx context.Context) (context.Context, context.CancelFunc) {
	timeout := flushTimeout
	if deadline, ok := ctx.Deadline(); ok {
		timeout = min(timeout, time.Until(deadline)/2)
	}
	return context.WithTimeout(ctx, timeout)
}

// acknowledged has, for each replica, an offset above all that this broker has acknowledged.
type acknowledged map[*replica.Partition]int64

// readEnds leaves out the replicas that the backup does not cover.
func (s *Service) readEnds() acknowledged {
	ends := acknowledged{}
	for _, t := range s.config.Catalog.Unsorted() {
		_, covered := stageOf(t.Name)
		if !covered || systemtopic.Named(t.Name) == nil && !t.Config().BackupEnable {
			continue
		}
		for _, p := range t.Partitions() {
			switch {
			case p.Log == nil:
			case p.Leadership().IsLeader:
				ends[p] = p.Log.EndOffset()
			default:
				ends[p] = p.Log.HighWatermark()
			}
		}
	}
	return ends
}

// checkCommitted finds records that no cut includes, although acks=1 has acknowledged them.
func (a acknowledged) checkCommitted() error {
	for p, end := range a {
		if p.Leadership().IsLeader && p.Log.HighWatermark() < end {
			return errors.New("too few replicas are running to commit the last records")
		}
	}
	return nil
}

// flushUpTo returns why no whole moment was stored, and the replicas whose records the backup then lacks. For the sake
// of those it outlasts a change of the controller.
func (s *Service) flushUpTo(ctx context.Context, ends acknowledged) (missing []*replica.Partition, err error) {
	limited, cancel := withHalfOfTheTime(ctx)
	defer cancel()
	if s.lacksMajority(limited) && len(s.findMissing(ctx, ends)) == 0 {
		return nil, errNoMajority
	}
	s.awaitCommitted(limited)
	for attempt := 1; ; attempt++ {
		uncommitted := ends.checkCommitted()
		if err = cmp.Or(s.askToFlush(limited), uncommitted); err == nil {
			return nil, nil
		}
		missing = s.findMissing(ctx, ends)
		if len(missing) == 0 || attempt == flushAttempts || err == uncommitted ||
			s.lacksMajority(limited) || backoff.Sleep(limited, firstRetry) != nil {
			return missing, err
		}
	}
}

// findMissing compares with the store, which needs no majority. What cannot be read there counts as missing.
func (s *Service) findMissing(ctx context.Context, ends acknowledged) (missing []*replica.Partition) {
	ctx, cancel := withHalfOfTheTime(ctx)
	defer cancel()
	var stored Logs
	if b, _, err := Load(ctx, s.config.Bucket); err == nil && b.ClusterID == s.config.ClusterID {
		stored = b.Partitions
	}
	for p, end := range ends {
		if stored[Partition{p.Topic.Name, controller.FormatID(p.Topic.ID), p.Index}].To < end && !p.Topic.Deleted() {
			missing = append(missing, p)
		}
	}
	return missing
}
