package scrub

import (
	"context"
	"time"

	"gregor/broker/internal/replication/replica"
	"gregor/internal/limits/backoff"
	"gregor/log"
)

const (
	maxRefetches = 32
	// refetchPause follows the check of one response, and suspectPause that of a whole segment that was intact. They
	// bound the work that clients can cause.
	refetchPause = 50 * time.Millisecond
	suspectPause = time.Second
	// maxRefetchBytes bounds the check of one response.
	maxRefetchBytes = 16 << 20
)

// refetch is a response that was sent again and again.
type refetch struct {
	log    *log.Log
	offset int64
	bytes  int
}

// Refetched has the records checked that a consumer keeps fetching. It neither blocks nor allocates.
func (s *Scrubber) Refetched(l *log.Log, offset int64, bytes int) {
	select {
	case s.refetched <- refetch{l, offset, min(bytes, maxRefetchBytes)}:
	default: // a consumer that is stuck is reported again
	}
}

// watch makes the log of p report what looks like damage to its readers.
func (s *Scrubber) watch(p *replica.Partition) {
	if p.Log == nil {
		return
	}
	p.Log.OnDamage(func() {
		s.mu.Lock()
		s.suspects[p] = struct{}{}
		s.mu.Unlock()
		s.suspected.Wake()
	})
}

func (s *Scrubber) runSuspects(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case r := <-s.refetched:
			if r.log.Verify(r.offset, r.bytes) == nil { // else the log reports it, if it is damage
				_ = backoff.Sleep(ctx, refetchPause)
			}
		case <-s.suspected:
			s.mu.Lock()
			suspects := s.suspects
			s.suspects = map[*replica.Partition]struct{}{}
			s.mu.Unlock()
			for p := range suspects {
				s.checkSuspect(ctx, p)
			}
		}
	}
}

// checkSuspect reads the disk, and then what the reader has seen: the page cache, and the records not yet committed.
func (s *Scrubber) checkSuspect(ctx context.Context, p *replica.Partition) {
	for _, cached := range []bool{false, true} {
		id, ok := p.Log.Suspect()
		if !ok || s.isDamaged(id) {
			return
		}
		if result, err := s.check(ctx, p, id, log.ScrubOptions{Cached: cached}); err != nil || len(result.findings) > 0 {
			return
		}
	}
	_ = backoff.Sleep(ctx, suspectPause)
}
