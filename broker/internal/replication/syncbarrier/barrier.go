package syncbarrier

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/replication/replica"
	"gregor/wire"
)

// MaxWait bounds the wait for a sync. It is below the default request timeouts of clients, so a stuck disk does not
// cost them their connections.
const MaxWait = 5 * time.Second

// Wait is one partition of a Barrier.
type Wait struct {
	Partition *replica.Partition
	End       int64
	// Done gets nil once the high watermark has reached End, or else the reason why the wait is over.
	Done func(error)
}

// Barrier holds a request back until the high watermarks of its partitions have reached their ends. It watches
// one log at a time, because the logs of a disk are synced together. Only Wake is called from other goroutines.
type Barrier struct {
	waits    []Wait
	wake     func()
	over     <-chan struct{} // closed when the client hangs up or the broker stops
	deadline time.Time
}

// New returns a barrier for req that gives up after timeout, or when ctx ends.
func New(ctx context.Context, req api.Request, waits []Wait, timeout time.Duration) *Barrier {
	return &Barrier{waits: waits, wake: req.Wake, over: ctx.Done(), deadline: time.Now().Add(timeout)}
}

// Timeout converts a request's timeout. On a single Kafka broker a request succeeds even with a timeout of 0, so
// clients that leave the field unset get MaxWait.
func Timeout(millis int32) time.Duration {
	if millis <= 0 {
		return MaxWait
	}
	return time.Duration(millis) * time.Millisecond
}

// Wake implements log.Waiter.
func (s *Barrier) Wake() { s.wake() }

// Deadline implements wire.Pending.
func (s *Barrier) Deadline() time.Time { return s.deadline }

// Cancel implements wire.Pending.
func (s *Barrier) Cancel() {
	if len(s.waits) > 0 {
		s.waits[0].Partition.Log.Unwatch(s)
	}
}

// Passed ends the waits that are over and reports whether none is left.
func (s *Barrier) Passed(now time.Time) bool {
	for ; len(s.waits) > 0; s.waits = s.waits[1:] {
		w := &s.waits[0]
		waiting, err := s.watch(w, now)
		if waiting {
			return false
		}
		w.Partition.Log.Unwatch(s)
		w.Done(err)
	}
	return true
}

// watch reports whether w is still waiting, and if not, how it ended.
func (s *Barrier) watch(w *Wait, now time.Time) (waiting bool, err error) {
	p := w.Partition
	if reached, err := p.WatchHighWatermark(s, w.End); reached || err != nil {
		return false, err
	}
	select {
	case <-s.over:
		return false, kerr.NotLeaderForPartition // the client refreshes its metadata and retries
	default:
	}
	if now.Before(s.deadline) {
		return true, nil
	}
	return false, fmt.Errorf("%s-%d is not synced up to offset %d: %w",
		p.Topic.Name, p.Index, w.End, kerr.RequestTimedOut)
}

// Then replies with the result of respond once the barrier is passed.
func (s *Barrier) Then(respond func() kmsg.Response) wire.Reply {
	p := &pendingResponse{s, respond}
	if reply, ready := p.Poll(time.Now()); ready {
		return reply
	}
	return wire.Reply{Pending: p}
}

// pendingResponse is a response that waits behind a Barrier.
type pendingResponse struct {
	*Barrier
	respond func() kmsg.Response
}

// Poll implements wire.Pending.
func (p *pendingResponse) Poll(now time.Time) (wire.Reply, bool) {
	if !p.Passed(now) {
		return wire.Reply{}, false
	}
	return wire.Reply{Body: wire.Message(p.respond())}, true
}
