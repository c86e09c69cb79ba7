package txncoord

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/coordinator/txncoord/txn"
	"gregor/broker/internal/core/api"
	"gregor/wire"
)

// The first versions of EndTxn with a feature.
const (
	endFencedVersion = 2 // the client understands PRODUCER_FENCED
	endBumpVersion   = 5 // each end gives the producer its next epoch (KIP-890)
)

// handleEndTxn responds when the decision is durable. The markers are written after that.
func (c *Coordinator) handleEndTxn(ctx context.Context, req api.Request) wire.Reply {
	r := req.Body.(*kmsg.EndTxnRequest)
	respond := func(reply txn.Reply) kmsg.Response {
		resp := kmsg.NewPtrEndTxnResponse()
		resp.ErrorCode = errorCode(reply.Err, r.Version, endFencedVersion)
		resp.ProducerID, resp.ProducerEpoch = reply.Producer.ID, reply.Producer.Epoch
		return resp
	}
	if err := authorizeProducer(req, r.TransactionalID); err != nil {
		return wire.Reply{Body: wire.Message(respond(rejection(err)))}
	}
	if r.TransactionalID == "" {
		return wire.Reply{Body: wire.Message(respond(rejection(kerr.InvalidRequest)))}
	}
	end := txn.End{
		Producer: txn.Producer{ID: r.ProducerID, Epoch: r.ProducerEpoch},
		Commit:   r.Commit,
		Bump:     r.Version >= endBumpVersion,
		Fresh:    -1,
		Confirm:  c.mayBeReplaced(r.TransactionalID),
	}
	if end.Bump && (r.ProducerEpoch >= txn.LastEpochs || r.ProducerEpoch < 0) {
		var err *kerr.Error
		if end.Fresh, err = c.freshProducerID(ctx, r.TransactionalID); err != nil {
			return wire.Reply{Body: wire.Message(respond(rejection(err)))}
		}
	}
	return c.submit(req, r.TransactionalID, respond, func(t *txn.Txn, at txn.Instant, w txn.Waiter) txn.Effects {
		return t.End(at, w, end)
	})
}
