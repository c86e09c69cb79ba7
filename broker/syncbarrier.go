package broker

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/api"
	"gregor/broker/internal/replica"
	"gregor/log"
	"gregor/wire"
)

// A Produce with acks=1 is acknowledged before its sync, but the high watermark only passes synced records. So that a
// client reads its own writes, a request that depends on the end of a partition first waits for the sync of what was
// acknowledged before it arrived. Later writes do not extend the wait.

// maxSyncWait bounds that wait. It is below the default request timeouts of clients, so a stuck disk does not cost
// them their connections.
const maxSyncWait = 5 * time.Second

// barrierWait is one partition of a syncBarrier.
type barrierWait struct {
	partition *replica.Partition
	end       int64
	// done gets nil once the high watermark has reached end, or else the reason why the wait is over.
	done func(error)
}

// syncBarrier holds a request back until the high watermarks of its partitions have reached their ends. It watches
// one log at a time, because the logs of a disk are synced together. Only Wake is called from other goroutines.
type syncBarrier struct {
	waits    []barrierWait
	wake     func()
	over     <-chan struct{} // closed when the client hangs up or the broker stops
	deadline time.Time
}

func newSyncBarrier(ctx context.Context, req api.Request, waits []barrierWait, timeout time.Duration) *syncBarrier {
	return &syncBarrier{waits: waits, wake: req.Wake, over: ctx.Done(), deadline: time.Now().Add(timeout)}
}

// syncTimeout converts a request's timeout. On a single Kafka broker a request succeeds even with a timeout of 0, so
// clients that leave the field unset get maxSyncWait.
func syncTimeout(millis int32) time.Duration {
	if millis <= 0 {
		return maxSyncWait
	}
	return time.Duration(millis) * time.Millisecond
}

// Wake implements log.Waiter.
func (s *syncBarrier) Wake() { s.wake() }

// Deadline implements wire.Pending.
func (s *syncBarrier) Deadline() time.Time { return s.deadline }

// Cancel implements wire.Pending.
func (s *syncBarrier) Cancel() {
	if len(s.waits) > 0 {
		s.waits[0].partition.Log.Unwatch(s)
	}
}

// passed ends the waits that are over and reports whether none is left.
func (s *syncBarrier) passed(now time.Time) bool {
	for ; len(s.waits) > 0; s.waits = s.waits[1:] {
		w := &s.waits[0]
		waiting, err := s.watch(w, now)
		if waiting {
			return false
		}
		w.partition.Log.Unwatch(s)
		w.done(err)
	}
	return true
}

// watch reports whether w is still waiting, and if not, how it ended.
func (s *syncBarrier) watch(w *barrierWait, now time.Time) (waiting bool, err error) {
	p := w.partition
	// Watching comes first, so that a change of leadership is either seen below or wakes the barrier.
	watching := !p.Log.Watch(s, w.end, log.ToHighWatermark)
	if p.Topic.Deleted() {
		return false, kerr.UnknownTopicOrPartition
	}
	if err := p.CheckLeader(); err != nil || p.Log.HighWatermark() >= w.end {
		return false, err
	}
	if !watching {
		return false, cmp.Or(p.Log.Err(), log.ErrClosed)
	}
	select {
	case <-s.over:
		return false, kerr.NotLeaderForPartition // the client refreshes its metadata and retries
	default:
	}
	if now.Before(s.deadline) {
		return true, nil
	}
	return false, fmt.Errorf("%s-%d is not synced up to offset %d: %w", p.Topic.Name, p.Index, w.end, kerr.RequestTimedOut)
}

// then replies with the result of respond once the barrier is passed.
func (s *syncBarrier) then(respond func() kmsg.Response) wire.Reply {
	p := &barrierResponse{s, respond}
	if reply, ready := p.Poll(time.Now()); ready {
		return reply
	}
	return wire.Reply{Pending: p}
}

// barrierResponse is a response that waits behind a syncBarrier.
type barrierResponse struct {
	*syncBarrier
	respond func() kmsg.Response
}

// Poll implements wire.Pending.
func (p *barrierResponse) Poll(now time.Time) (wire.Reply, bool) {
	if !p.passed(now) {
		return wire.Reply{}, false
	}
	return wire.Reply{Body: wire.Message(p.respond())}, true
}
