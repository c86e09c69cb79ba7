package sharecoord

import (
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/coordinator/sharecoord/sharestate"
	"gregor/internal/limits/backoff"
)

// The delay before a retry doubles from minBackoff to maxBackoff.
const (
	minBackoff = 2 * time.Millisecond
	maxBackoff = 200 * time.Millisecond
)

// call is what a user of the client has asked for.
type call struct {
	ctx      context.Context
	request  sharestate.Request
	deadline time.Time
	done     func(sharestate.Reply)
}

// attempt is one request to a coordinator. It stands for one call, or for consecutive writes.
type attempt struct {
	key     sharestate.Key
	id      string // the text of key
	request sharestate.Request
	calls   []call
	shard   *shard // that has taken the request, if it is local
	reply   chan sharestate.Reply
}

func (a *attempt) receive(r sharestate.Reply) { a.reply <- r }

func (a *attempt) submit(p *shard) {
	if p.submit(a.id, a.request, a.receive) {
		a.shard = p
	}
}

// lane keeps the calls for one key in order. Its goroutine ends when none is left.
//
// A write may follow writes that are in flight on a local shard, whose log keeps the order, and so it need not miss the
// next sync. Anything else waits for its predecessor, because requests to another broker can overtake each other.
type lane struct {
	client  *Client
	key     sharestate.Key
	arrived chan struct{} // there is a new call in queue
	queue   []call        // not sent yet; guarded by Client.mu

	id       string
	inFlight []*attempt // oldest first
	backoff  backoff.Backoff
}

func (l *lane) run() {
	l.id = l.key.String()
	for l.sendQueued(); len(l.inFlight) > 0; l.sendQueued() {
		select {
		case <-l.arrived:
		case r := <-l.inFlight[0].reply:
			l.settle(r)
		case <-l.client.ctx.Done():
			l.settle(unavailable(l.client.ctx.Err()))
		}
	}
}

// sendQueued sends the next attempt, if it need not wait. If nothing is in flight afterwards, the lane has ended.
func (l *lane) sendQueued() {
	var previous *attempt
	if n := len(l.inFlight); n > 0 {
		if previous = l.inFlight[n-1]; previous.shard == nil || previous.request.Op != sharestate.OpWrite {
			return
		}
	}
	a := l.take()
	switch {
	case a == nil:
		return
	case previous != nil:
		a.submit(previous.shard)
	default:
		l.client.send(a)
	}
	l.inFlight = append(l.inFlight, a)
}

// take makes an attempt of the oldest queued calls, or returns nil. It ends a lane that has nothing left to do.
func (l *lane) take() *attempt {
	l.client.mu.Lock()
	defer l.client.mu.Unlock()
	idle := len(l.inFlight) == 0
	if idle && len(l.queue) == 0 {
		delete(l.client.lanes, l.key)
	}
	if len(l.queue) == 0 || !idle && l.queue[0].request.Op != sharestate.OpWrite {
		return nil
	}
	a := &attempt{key: l.key, id: l.id, request: l.queue[0].request, reply: make(chan sharestate.Reply, 1)}
	change, n := &a.request.State, 1
	change.Batches = slices.Clip(change.Batches) // they are the caller's
	if len(l.queue) > 1 && isValidWrite(&a.request) {
		for n < len(l.queue) && isValidWrite(&l.queue[n].request) && change.Absorb(l.queue[n].request.State) {
			n++
		}
	}
	a.calls, l.queue = l.queue[:n:n], l.queue[n:]
	return a
}

func isValidWrite(r *sharestate.Request) bool {
	return r.Op == sharestate.OpWrite && r.State.Check() == nil
}

// settle deals with the reply to the oldest attempt.
func (l *lane) settle(r sharestate.Reply) {
	if l.isTransient(r.Err) {
		l.retry(r)
		return
	}
	for _, c := range l.inFlight[0].calls {
		c.done(r)
	}
	l.inFlight = slices.Delete(l.inFlight, 0, 1)
	l.backoff.Reset()
}

func (l *lane) isTransient(err *kerr.Error) bool {
	switch err {
	case kerr.NotCoordinator, kerr.CoordinatorLoadInProgress, kerr.CoordinatorNotAvailable:
		return true
	case kerr.UnknownTopicOrPartition:
		return l.client.local.knows(l.key) // the coordinator has not heard of it yet
	}
	return false
}

// retry waits, and then puts all calls in flight back into the queue, so that they are repeated in order. It fails the
// calls that have run out of time.
func (l *lane) retry(cause sharestate.Reply) {
	c := l.client
	_ = backoff.Sleep(c.ctx, l.backoff.Next(minBackoff, maxBackoff))
	var calls, expired []call
	for _, a := range l.inFlight {
		calls = append(calls, a.calls...)
	}
	l.inFlight = nil

	now, stopped := time.Now(), c.ctx.Err() != nil
	c.mu.Lock()
	calls, l.queue = append(calls, l.queue...), nil
	for _, waiting := range calls {
		if stopped || waiting.ctx.Err() != nil || now.After(waiting.deadline) {
			expired = append(expired, waiting)
		} else {
			l.queue = append(l.queue, waiting)
		}
	}
	c.mu.Unlock()

	if len(expired) > 0 && now.After(expired[0].deadline) && c.local.warnings.Allow() {
		c.local.config.Logger.Warn("share coordinator is not available, its clients will try again",
			"key", l.id, "error", cause.Err.Message, "cause", cause.Reason)
	}
	for _, failed := range expired {
		failed.done(sharestate.Reply{Err: kerr.CoordinatorNotAvailable})
	}
}
