package scrub

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/protocol"
	"gregor/log"
)

const (
	maxRequests = 4
	maxIDBytes  = 64
	maxFindings = 1000
	// pollWait is how long an answer waits for the end of the check, and abandonAfter how long a check goes on, or its
	// result is kept, without a question.
	pollWait     = 500 * time.Millisecond
	abandonAfter = 30 * time.Second
)

// request is a check that a command waits for.
type request struct {
	result  protocol.ScrubResult // guarded by Scrubber.mu
	done    chan struct{}
	abandon *time.Timer
}

func (s *Scrubber) answer(ctx context.Context, req api.Request, what protocol.ScrubRequest) (protocol.ScrubResult, error) {
	if err := req.Check(api.Alter, api.Cluster()); err != nil {
		return protocol.ScrubResult{}, err
	}
	if what.ID == "" || len(what.ID) > maxIDBytes || what.BytesPerSecond < 0 {
		return protocol.ScrubResult{}, kafkaerr.New(kerr.InvalidRequest,
			"a check needs an id of 1 to %d bytes, and a rate that is not negative", maxIDBytes)
	}
	r, err := s.request(what)
	if err != nil {
		return protocol.ScrubResult{}, err
	}
	select {
	case <-r.done:
	case <-ctx.Done():
	case <-time.After(pollWait):
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	now := r.result
	if !now.Done {
		now.Findings, now.Failures = nil, nil
	}
	return now, nil
}

// request returns the check with the id of what, and starts it if it is new.
func (s *Scrubber) request(what protocol.ScrubRequest) (*request, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ctx.Err() != nil {
		return nil, kafkaerr.New(kerr.BrokerNotAvailable, "the broker is stopping")
	}
	if r := s.requests[what.ID]; r != nil {
		r.abandon.Reset(abandonAfter)
		return r, nil
	}
	if s.activeRequests >= maxRequests {
		return nil, kafkaerr.New(kerr.ThrottlingQuotaExceeded,
			"%d other checks are running; try again when one has ended", maxRequests)
	}
	ctx, cancel := context.WithCancel(s.ctx)
	r := &request{done: make(chan struct{})}
	r.abandon = time.AfterFunc(abandonAfter, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		cancel()
		if s.requests[what.ID] == r {
			delete(s.requests, what.ID)
		}
	})
	s.requests[what.ID] = r
	s.activeRequests++
	s.running.Go(func() {
		defer close(r.done)
		s.checkSelection(ctx, what, &r.result)
		s.mu.Lock()
		defer s.mu.Unlock()
		r.result.Done = ctx.Err() == nil
		s.activeRequests--
	})
	return r, nil
}

func (s *Scrubber) checkSelection(ctx context.Context, what protocol.ScrubRequest, into *protocol.ScrubResult) {
	update := func(change func()) {
		s.mu.Lock()
		defer s.mu.Unlock()
		change()
	}
	selected, total := s.selected(what)
	update(func() { into.Replicas, into.TotalBytes = len(selected), total })
	pace := newPacer(ctx, func() int64 { return what.BytesPerSecond })
	for _, p := range selected {
		err := p.Err
		if p.Log != nil {
			err = s.checkRange(ctx, p, 0, p.Log.HighWatermark(), pace, func(o outcome, _ int64) {
				update(func() { addOutcome(into, p, o) })
			})
		}
		if p.Log != nil && err == nil {
			var findings []protocol.ScrubFinding
			findings, err = s.checkRemote(ctx, p)
			update(func() { addFindings(into, findings) })
		}
		if ctx.Err() != nil {
			return
		}
		if err != nil && !(errors.Is(err, log.ErrClosed) && p.Topic.Deleted()) {
			update(func() { addFailure(into, p, err) })
		}
	}
}

// selected returns the replicas on this broker that are to be checked, and their size.
func (s *Scrubber) selected(what protocol.ScrubRequest) (selected []*replica.Partition, bytes int64) {
	for _, t := range s.catalog.All() {
		if what.Topic != "" && what.Topic != t.Name {
			continue
		}
		for _, p := range t.Partitions() {
			if !p.IsLocal() || what.Partition != nil && *what.Partition != p.Index {
				continue
			}
			if selected = append(selected, p); p.Log != nil {
				bytes += p.Log.Size()
			}
		}
	}
	return slices.Clip(selected), bytes
}

func addOutcome(r *protocol.ScrubResult, p *replica.Partition, o outcome) {
	if o.failure != nil {
		addFailure(r, p, o.failure)
		return
	}
	r.Segments++
	r.Bytes += o.bytes
	if o.reindexed {
		r.Reindexed++
	}
	addFindings(r, o.findings)
}

func addFindings(r *protocol.ScrubResult, findings []protocol.ScrubFinding) {
	for _, f := range findings {
		if f.Repaired {
			r.Repaired++
		} else {
			r.Damaged++
		}
		if len(r.Findings) < maxFindings {
			r.Findings = append(r.Findings, f)
		}
	}
}

func addFailure(r *protocol.ScrubResult, p *replica.Partition, err error) {
	if len(r.Failures) < maxFindings {
		r.Failures = append(r.Failures, fmt.Sprintf("%s: %v", p.ID(), err))
	}
}
