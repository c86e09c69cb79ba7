package logoffsets

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/replication/syncbarrier"
	"gregor/wire"
)

// lowWatermarkInterval is how often a DeleteRecords request looks at the followers. A low watermark also moves when a
// broker leaves the cluster, and the request is too rare to make that and every fetch signal it.
const lowWatermarkInterval = 10 * time.Millisecond

// pendingDeletion is a DeleteRecords request in progress. It waits for syncs, moves the log starts, and then waits
// for the followers to move theirs.
type pendingDeletion struct {
	handler   *Handler
	req       api.Request
	resp      *kmsg.DeleteRecordsResponse
	deletions []recordDeletion     // those that are not decided yet
	barrier   *syncbarrier.Barrier // nil once it is passed
	over      <-chan struct{}      // closed when the client hangs up or the broker stops
	deadline  time.Time
	nextPoll  time.Time
}

// Poll implements wire.Pending.
func (p *pendingDeletion) Poll(now time.Time) (wire.Reply, bool) {
	if p.barrier != nil {
		if !p.barrier.Passed(now) {
			return wire.Reply{}, false
		}
		p.barrier = nil
		p.handler.deleteRecords(p.req, p.deletions, p.resp)
	}
	p.deletions = slices.DeleteFunc(p.deletions, func(d recordDeletion) bool { return p.decide(d, now) })
	if len(p.deletions) == 0 {
		return wire.Reply{Body: wire.Message(p.resp)}, true
	}
	p.nextPoll = now.Add(min(lowWatermarkInterval, p.deadline.Sub(now)))
	return wire.Reply{}, false
}

// decide completes the result of d and reports true, unless it is worth waiting for its followers.
func (p *pendingDeletion) decide(d recordDeletion, now time.Time) bool {
	if d.result.ErrorCode != 0 {
		return true
	}
	replicated, low := d.partition.Leadership().Replicated(), d.partition.LowWatermark()
	// This comes first, because a move may have left the only replica on a broker that lacks the new start.
	if err := d.partition.CheckLeader(); err != nil {
		d.setError(err)
		return true
	}
	if !replicated {
		return true
	}
	d.result.LowWatermark = low
	// The low watermark leaves out a replica that is down, and an unclean election can choose that one. It may have
	// records at offsets that this log has skipped.
	lead := d.partition.Leadership()
	kept := len(lead.ISR) == len(lead.Replicas) || p.handler.KeepStart(d.partition, d.below)
	if kept && low >= d.start {
		d.result.LowWatermark = max(low, d.below)
		return true
	}
	select {
	case <-p.over:
		d.setError(kerr.NotLeaderForPartition) // the client refreshes its metadata and retries
		return true
	default:
	}
	if now.Before(p.deadline) {
		return false
	}
	d.result.ErrorCode = kerr.RequestTimedOut.Code
	return true
}

// Deadline implements wire.Pending.
func (p *pendingDeletion) Deadline() time.Time {
	if p.barrier != nil {
		return p.barrier.Deadline()
	}
	return p.nextPoll
}

// Cancel implements wire.Pending.
func (p *pendingDeletion) Cancel() {
	if p.barrier != nil {
		p.barrier.Cancel()
	}
}
