package sharefetch

import (
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/limits/quota"
	"gregor/internal/protocol/topickey"
	"gregor/log"
)

// The values of ShareAcquireMode (KIP-1206).
const (
	batchOptimized = 0
	recordLimit    = 1
)

// limits say how much a fetch may acquire, over all its partitions.
type limits struct {
	records   int
	exact     bool // records is not rounded up to whole batches
	batchSize int
	bytes     int
	minBytes  int
}

func (h *Handler) limitsOf(req api.Request, group string, body *kmsg.ShareFetchRequest) limits {
	bytes := int(min(body.MaxBytes, h.config.Groups.Server().FetchMaxBytes))
	if quotas := h.config.Quotas; quotas.Any(quota.Consume) {
		bytes = int(min(float64(bytes), quotas.Window(quota.Consume, req.Principal.Name, req.ClientID)))
	}
	// Version 1 cannot ask for an exact limit. A worker would get a producer's whole batch under one lock, and could
	// not finish it in time. Other groups keep whole batches, which are sent only once.
	limitedByQueue := body.Version < 2 && h.config.Groups.Share(group).DeadLetterTopic != ""
	return limits{
		records:   int(body.MaxRecords),
		exact:     body.ShareAcquireMode == recordLimit || limitedByQueue,
		batchSize: int(body.BatchSize),
		bytes:     bytes,
		minBytes:  min(int(body.MinBytes), bytes),
	}
}

// fetch acquires what it can, and reports whether the request has waited enough. Otherwise it will be woken.
func (r *request) fetch(now time.Time) bool {
	select {
	case <-r.done:
		return true // nobody would get the records
	default:
	}
	if r.waited && !r.req.May(api.Read, api.Group(r.turn.Group)) {
		return true // the next request is told why
	}
	last := !now.Before(r.deadline)
	pause := r.pause()
	r.heldBack = pause > 0
	if r.heldBack {
		r.answerWithin(pause)
		defer r.leaveAll() // so that it takes no turn from other requests
	} else if r.limits.minBytes > 1 && !last {
		if !r.hasMinBytes() {
			return false
		}
		r.limits.minBytes = 0
		r.leaveAll() // so that every partition is tried
	}
	if !r.heldBack {
		r.beginWithPassedOver()
	}
	finished := last || r.turn.Closed()
	for i := range r.partitions {
		p := &r.partitions[(r.first+i)%len(r.partitions)]
		if !p.inSession {
			continue
		}
		switch due := p.share == nil || last || p.waiter.turn.Load(); {
		case p.fetchErr != nil || !due:
		case r.hasRoom(p):
			r.acquire(p, last)
		case p.added: // "latest" must be chosen now, and not when a response has room
			p.fetchErr = r.visit(p, func(s *sharePartition) error { return s.touch(p) })
		}
		// These errors last, and clients retry them without a pause. So they do not end the wait.
		_, closed := errors.AsType[replica.ClosedError](p.fetchErr)
		lasts := closed || log.MayBeRepaired(p.fetchErr)
		finished = finished || (p.fetchErr != nil && !lasts) || len(p.acquired) > 0
	}
	if r.bytes > 0 {
		quotas := r.handler.config.Quotas
		r.overQuota = quotas.Borrow(quota.Consume, r.req.Principal.Name, r.req.ClientID, float64(r.bytes), time.Now())
		r.req.CountThrottle(quota.Consume, r.overQuota)
	}
	return finished
}

// pause returns for how long the member gets no records.
//
// One that holds a record for the last time gets no other, from any partition. If either crashed the member, both could
// be given up. The fetch is answered early for the same reason as in enqueue.
func (r *request) pause() time.Duration {
	if holds := r.turn.LastDelivery.Load(); holds != nil {
		if held, ok := (*holds)(); ok {
			return max(held/4, time.Millisecond)
		}
		r.turn.LastDelivery.CompareAndSwap(holds, nil)
	}
	return r.handler.config.Quotas.Owed(quota.Consume, r.req.Principal.Name, r.req.ClientID, time.Now())
}

// beginWithPassedOver lets the partition whose last delivery was left out of an earlier response be read first. Only an
// empty response takes a last delivery, so partitions that always have records could otherwise starve it.
func (r *request) beginWithPassedOver() {
	passed := r.turn.PassedOver.Swap(nil)
	if passed == nil {
		return
	}
	for i := range r.partitions {
		if r.partitions[i].Partition == *passed {
			r.first = i
			return
		}
	}
}

// hasRoom reports whether the response can take records of p. Each partition with records keeps a file open.
func (r *request) hasRoom(p *partitionRequest) bool {
	if r.heldBack {
		return false
	}
	return r.bytes == 0 || (r.limits.records > 0 && r.limits.bytes > 0 && !p.partition.Log.ShortOfFiles())
}

func (r *request) acquire(p *partitionRequest, last bool) {
	// A response that has records is sent now, so there is no point in queueing for more.
	p.fetchErr = r.visit(p, func(s *sharePartition) error { return s.acquire(p, last || r.bytes > 0) })
	p.verifyAhead()
	r.bytes += p.records.size
	r.limits.bytes -= p.records.size
	r.limits.records -= int(p.acquiredCount())
}

// hasMinBytes reports whether the partitions have as many bytes as the request wants to wait for, or one has an error.
func (r *request) hasMinBytes() bool {
	missing := r.limits.minBytes
	for i := range r.partitions {
		p := &r.partitions[i]
		if !p.inSession {
			continue
		}
		if p.fetchErr == nil {
			p.fetchErr = r.visit(p, func(s *sharePartition) error {
				bytes, err := s.available(p)
				missing -= bytes
				return err
			})
		}
		if p.fetchErr != nil || missing <= 0 {
			return true
		}
	}
	return false
}

// visit calls f with the share partition of p, or returns why p cannot be read. A request that has waited must get no
// record that was written after its rights were taken away.
func (r *request) visit(p *partitionRequest, f func(*sharePartition) error) error {
	topic := p.partition.Topic
	if r.waited {
		if err := r.req.CheckTopicID(api.Read, topic.Name, topic.ID); err != nil {
			return err
		}
	}
	if err := p.partition.CheckOpen(topic.Config().Readable, topickey.ReadEnabled); err != nil {
		return err
	}
	for {
		if p.share == nil {
			var err error
			if p.share, err = r.handler.sharePartition(r.turn.Group, p.partition); err != nil {
				return err
			}
		}
		// The share partition may have been unloaded between the lookup and its use.
		if err := f(p.share); !errors.Is(err, errReload) || r.turn.Closed() {
			return err
		}
		p.share = nil
	}
}

// answerWithin shortens the wait for records.
func (r *request) answerWithin(d time.Duration) {
	if deadline := time.Now().Add(d); deadline.Before(r.deadline) {
		r.deadline = deadline
	}
}

func (r *request) stopFetching() {
	r.fetching = false
	r.leaveAll()
}

func (r *request) leaveAll() {
	for i := range r.partitions {
		if p := &r.partitions[i]; p.share != nil {
			p.share.leave(p)
			p.share, p.watching = nil, false
		}
	}
}

// Wake implements log.Waiter, for a request that waits for more than one byte.
func (p *partitionRequest) Wake() { p.request.wake() }
