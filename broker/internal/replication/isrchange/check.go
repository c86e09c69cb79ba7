package isrchange

import (
	"context"
	"maps"
	"slices"
	"time"

	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/replication/liveness"
	"gregor/broker/internal/replication/replica"
)

func (s *Sender) checkSoon(p *replica.Partition) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, led := s.led[p]; led { // otherwise replicaChanged adds it
		s.unsettled[p] = struct{}{}
	}
}

// checkFollowers has no timer while this broker leads no replicated partition.
func (s *Sender) checkFollowers(ctx context.Context) {
	var next, nextSuspects <-chan time.Time
	var suspects bool
	for {
		select {
		case <-ctx.Done():
			return
		case <-s.checkNow:
			suspects, next = s.check(1)
		case <-next:
			suspects, next = s.check(sweepChecks)
		case <-nextSuspects:
			s.checkUncommitted()
		}
		if nextSuspects = nil; suspects {
			nextSuspects = time.After(suspectInterval)
		}
	}
}

// check checks the partitions that have asked for it, and one in oneIn of all that this broker leads. It reports
// whether a member of an ISR may be suspected, and returns the timer for the next check.
func (s *Sender) check(oneIn int) (suspects bool, next <-chan time.Time) {
	s.mu.Lock()
	due, leads := s.unsettled, len(s.led) > 0
	s.unsettled = map[*replica.Partition]struct{}{} // a cleared map would still be walked at its largest size
	sample := len(s.led)/oneIn + 1
	for p := range s.led { // which starts at a random place
		if sample--; sample < 0 {
			break
		}
		due[p] = struct{}{}
	}
	s.mu.Unlock()
	if !leads {
		return false, nil
	}
	// An idle partition is not checked here, but can get a write at any time.
	suspects = slices.ContainsFunc(s.config.Cluster.Snapshot().Brokers, func(b cluster.Broker) bool {
		return s.suspected(b.ID)
	})
	for p := range due {
		p.CheckFollowers()
		suspects = suspects || slices.ContainsFunc(p.Leadership().ISR, s.suspected)
	}
	return suspects, time.After(checkInterval)
}

// checkUncommitted checks the partitions in which a producer may be waiting for a suspected broker.
func (s *Sender) checkUncommitted() {
	s.mu.Lock()
	unsettled := slices.Collect(maps.Keys(s.unsettled))
	s.mu.Unlock()
	for _, p := range unsettled {
		if p.Log != nil && p.Log.HighWatermark() < p.Log.EndOffset() && slices.ContainsFunc(p.Leadership().ISR, s.suspected) {
			p.CheckFollowers()
		}
	}
}

func (s *Sender) suspected(broker int32) bool {
	return s.config.Liveness.State(broker) != liveness.Healthy
}
