package backup

import (
	"context"
	"time"

	"gregor/broker/internal/core/setting"
	"gregor/broker/internal/core/systemtopic"
	"gregor/broker/internal/replication/replica"
)

// secondFlushTimeout is short, because that flush has only the records of the handover to store.
const secondFlushTimeout = 5 * time.Second

// FlushAround is Flush for a node of a cluster. The first flush comes before handOver, while all partitions have leaders
// and clients are served. If records arrive meanwhile, it calls refuseClients after the handover and flushes again.
// Failures are only logged, since the last nodes to stop have no majority. The caller runs check after its last response.
func (s *Service) FlushAround(ctx context.Context, handOver func(context.Context), refuseClients func()) (check func()) {
	if s == nil || ctx.Err() != nil || !s.mayBeContinuous() {
		handOver(ctx)
		return func() {}
	}
	flushed := s.readEnds()
	err := s.Flush(ctx)
	handOver(ctx)
	if err != nil || !s.isContinuous() {
		return func() {}
	}
	if len(s.grownSince(flushed)) > 0 {
		refuseClients()
		flushed = s.readEnds()
		if s.flushAgain(ctx) != nil {
			return func() {}
		}
	}
	return func() {
		for _, p := range s.grownSince(flushed) {
			if p.Leadership().IsLeader {
				s.config.Logger.Warn(incompleteAdvice, "complete_until", s.Status().Newest, "partition", p.ID().String())
				return
			}
		}
	}
}

// flushAgain leaves half of the time in ctx to the rest of the stop.
func (s *Service) flushAgain(ctx context.Context) error {
	timeout := secondFlushTimeout
	if deadline, ok := ctx.Deadline(); ok {
		timeout = min(timeout, time.Until(deadline)/2)
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	return s.Flush(ctx)
}

// readEnds returns the log ends of the local replicas that the backup covers.
func (s *Service) readEnds() map[*replica.Partition]int64 {
	ends := map[*replica.Partition]int64{}
	for _, t := range s.config.Catalog.Unsorted() {
		_, covered := stageOf(t.Name)
		if !covered || systemtopic.Named(t.Name) == nil && !setting.BackupEnable.Of(t.Config()) {
			continue
		}
		for _, p := range t.Partitions() {
			if p.Log != nil {
				ends[p] = p.Log.EndOffset()
			}
		}
	}
	return ends
}

func (s *Service) grownSince(ends map[*replica.Partition]int64) (grown []*replica.Partition) {
	for p, end := range s.readEnds() {
		if end > ends[p] {
			grown = append(grown, p)
		}
	}
	return grown
}
