package txncoord

import (
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/coordinator"
	"gregor/broker/internal/coordinator/txncoord/txn"
	"gregor/broker/internal/core/api"
	"gregor/wire"
)

// submit runs an event on a transactional id, and responds when the id replies.
func (c *Coordinator) submit(
	req api.Request, id string, respond func(txn.Reply) kmsg.Response,
	f func(*txn.Txn, txn.Instant, txn.Waiter) txn.Effects,
) wire.Reply {
	a := &pendingReply{coordinator: c, req: req, wake: req.Wake, respond: respond, client: clientOf(req)}
	p, err := c.FindForWrite(id)
	if err != nil {
		return wire.Reply{Body: wire.Message(respond(rejection(err)))}
	}
	a.deadline = p.Deadline(time.Now())
	p.Event(id, func(t *txn.Txn, at txn.Instant) txn.Effects { return f(t, at, a) })
	return api.Await(a)
}

// pendingReply is a request that waits for the reply of a transactional id.
type pendingReply struct {
	coordinator *Coordinator
	req         api.Request // valid until the last Poll
	wake        func()
	respond     func(txn.Reply) kmsg.Response
	client      Client
	deadline    time.Time
	result      atomic.Pointer[txn.Reply]
}

func (a *pendingReply) sender() Client { return a.client }

func (a *pendingReply) receive(r txn.Reply) {
	a.result.Store(&r)
	a.wake()
}

// Poll implements wire.Pending.
func (a *pendingReply) Poll(now time.Time) (wire.Reply, bool) {
	r := a.result.Load()
	if r == nil {
		if !coordinator.Expired(a.deadline, now) {
			return wire.Reply{}, false
		}
		r = new(rejection(kerr.CoordinatorNotAvailable)) // a retry waits for this write first
	}
	a.coordinator.ReportRefusal(a.req, r.Err)
	return wire.Reply{Body: wire.Message(a.respond(*r))}, true
}

// Deadline implements wire.Pending.
func (a *pendingReply) Deadline() time.Time { return a.deadline }

// Cancel implements wire.Pending. The request takes effect anyway.
func (a *pendingReply) Cancel() {}

func rejection(err *kerr.Error) txn.Reply {
	return txn.Reply{Err: err, Producer: txn.Producer{ID: -1, Epoch: -1}}
}

// errorCode returns the code of err for a request version. Versions below fencedVersion get INVALID_PRODUCER_EPOCH in
// place of PRODUCER_FENCED (KIP-588).
func errorCode(err *kerr.Error, version, fencedVersion int16) int16 {
	switch {
	case err == nil:
		return 0
	case err == kerr.ProducerFenced && version < fencedVersion:
		return kerr.InvalidProducerEpoch.Code
	}
	return err.Code
}
