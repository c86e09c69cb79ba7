package txncoord

import (
	"context"
	"slices"
	"sync"
	"time"

	"gregor/broker/internal/coordinator/txncoord/txn"
	"gregor/broker/internal/core/cluster"
	"gregor/log/producer"
)

const (
	// unknownLeader stands for the leader of a partition that is not in the catalog.
	unknownLeader = -1
	// maxMarkers limits the markers in one request.
	maxMarkers = 10_000
	// maxSenders limits the requests in flight to one broker. The other connections stay free for verification.
	maxSenders = cluster.MaxRequests / 2
	// leaderCheck is how often a wait for another broker checks whether that is still the one to ask.
	leaderCheck = 25 * time.Millisecond
)

// markerQueue holds the markers for partitions that other brokers lead.
//
// A response waits for the slowest partition of its request. So a broker gets several requests at a time, and a
// partition is in at most one of them: further markers for a partition that is stuck wait here and delay nobody else.
// When a partition gets another leader, its markers go there without waiting for the old one to respond.
type markerQueue struct {
	mu       sync.Mutex
	brokers  map[int32]*brokerQueue // only those with a sender
	checking bool                   // checkLeaders is scheduled
}

// brokerQueue holds the markers for one broker.
type brokerQueue struct {
	waiting  []remoteMarker
	inFlight map[txn.Partition]bool
	requests []*markerRequest
	senders  int
	starting bool // a sender has not taken its first markers yet
}

// markerRequest is a WriteTxnMarkers in flight.
type markerRequest struct {
	sent       []remoteMarker // never modified
	unanswered []remoteMarker // those of sent that have not gone to another leader; guarded by markerQueue.mu
	cancel     context.CancelFunc
}

type remoteMarker struct {
	*delivery
	stamped producer.Marker // with the coordinator epoch of this attempt
}

// sendMarker queues a marker for a broker.
func (c *Coordinator) sendMarker(to int32, m remoteMarker) {
	q := &c.markers
	q.mu.Lock()
	defer q.mu.Unlock()
	b := q.brokers[to]
	if b == nil {
		b = &brokerQueue{inFlight: make(map[txn.Partition]bool)}
		q.brokers[to] = b
	}
	b.waiting = append(b.waiting, m)
	if !b.inFlight[m.at] && !b.starting && b.senders < maxSenders {
		b.senders, b.starting = b.senders+1, true
		c.Go(func(ctx context.Context) { c.runSender(ctx, to) })
	}
	if !q.checking {
		q.checking = true
		c.After(leaderCheck, c.checkLeaders)
	}
}

// runSender sends requests to a broker until no marker can be sent.
func (c *Coordinator) runSender(ctx context.Context, to int32) {
	for first := true; ctx.Err() == nil; first = false {
		requestCtx, cancel := context.WithCancel(ctx)
		r := c.markers.next(to, first, cancel)
		if r == nil {
			cancel()
			return
		}
		outcome := c.requestMarkers(requestCtx, to, r.sent)
		cancel()
		for _, m := range c.markers.finish(to, r) {
			m.end(outcome(m))
		}
	}
}

// next returns a request with the markers that can be sent now. If there are none, the sender must end.
func (q *markerQueue) next(to int32, first bool, cancel context.CancelFunc) *markerRequest {
	q.mu.Lock()
	defer q.mu.Unlock()
	b, r := q.brokers[to], &markerRequest{cancel: cancel}
	if first {
		b.starting = false
	}
	b.waiting = slices.DeleteFunc(b.waiting, func(m remoteMarker) bool {
		switch {
		case m.shard.Resigned():
		case b.inFlight[m.at] || len(r.sent) == maxMarkers:
			return false
		default:
			r.sent = append(r.sent, m)
		}
		return true
	})
	if len(r.sent) == 0 {
		if b.senders--; b.senders == 0 {
			delete(q.brokers, to)
		}
		return nil
	}
	for _, m := range r.sent {
		b.inFlight[m.at] = true
	}
	r.unanswered = slices.Clone(r.sent)
	b.requests = append(b.requests, r)
	return r
}

// finish ends a request and returns the markers that its response is still needed for.
func (q *markerQueue) finish(to int32, r *markerRequest) []remoteMarker {
	q.mu.Lock()
	defer q.mu.Unlock()
	b := q.brokers[to]
	for _, m := range r.sent {
		delete(b.inFlight, m.at)
	}
	b.requests = slices.DeleteFunc(b.requests, func(other *markerRequest) bool { return other == r })
	return r.unanswered
}

// checkLeaders retries the markers whose partitions have another leader by now. The old one may be paused or cut off,
// and then neither responds nor closes the connection. It cannot commit what it receives late.
func (c *Coordinator) checkLeaders() {
	q := &c.markers
	var moved []remoteMarker
	q.mu.Lock()
	for to, b := range q.brokers {
		hasMoved := func(m remoteMarker) bool {
			if c.leaderOf(m.at) == to {
				return false
			}
			moved = append(moved, m)
			return true
		}
		b.waiting = slices.DeleteFunc(b.waiting, hasMoved)
		for _, r := range b.requests {
			if r.unanswered = slices.DeleteFunc(r.unanswered, hasMoved); len(r.unanswered) == 0 {
				r.cancel()
			}
		}
	}
	if q.checking = len(q.brokers) > 0; q.checking {
		c.After(leaderCheck, c.checkLeaders)
	}
	q.mu.Unlock()
	for _, m := range moved {
		m.retry()
	}
}

func (c *Coordinator) leaderOf(at txn.Partition) int32 {
	if p := c.partitionAt(at); p != nil {
		return p.Leadership().Leader
	}
	return unknownLeader
}
