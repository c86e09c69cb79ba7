package txncoord

import (
	"context"
	"errors"
	"math"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/coordinator/txncoord/txn"
	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/server/twophase"
	"gregor/internal/protocol"
	"gregor/wire"
)

// The first versions of InitProducerId with a feature.
const (
	initProducerVersion = 3 // the request has the client's current producer id and epoch
	initFencedVersion   = 4 // the client understands PRODUCER_FENCED
)

// handleInitProducerID serves InitProducerId. Without a transactional id, the client gets a new producer id with epoch
// 0, whatever it had before (KIP-360). With one, it becomes the id's next producer; see txn.Init.
//
// Version 6 (KIP-939) can ask for transactions without a timeout, and to keep the open transaction, which the response
// then names. Apache Kafka 4.4 rejects the latter with UNSUPPORTED_VERSION; this follows the KIP.
//
// A protocol.AbortRequest only aborts the transaction that it names.
func (c *Coordinator) handleInitProducerID(ctx context.Context, req api.Request) wire.Reply {
	r := twophase.Of(req.Body)
	respond := func(reply txn.Reply) kmsg.Response { return initResponse(r.Version, reply) }
	reject := func(err *kerr.Error) wire.Reply { return wire.Reply{Body: wire.Message(respond(rejection(err)))} }
	if err := authorizeInit(req, r); err != nil {
		return reject(err)
	}
	init := txn.Init{
		Timeout:  r.TransactionTimeoutMillis,
		Expected: txn.Producer{ID: -1, Epoch: -1},
		TwoPhase: r.Enable2PC,
		Keep:     r.KeepPreparedTxn,
	}
	init.OnlyAbort = protocol.AbortStarted(&r.InitProducerIDRequest)
	if r.Version >= initProducerVersion {
		init.Expected = txn.Producer{ID: r.ProducerID, Epoch: r.ProducerEpoch}
	}
	switch {
	case r.TransactionalID != nil && *r.TransactionalID == "", (init.Expected.ID == -1) != (init.Expected.Epoch == -1):
		return reject(kerr.InvalidRequest)
	case r.TransactionalID == nil:
		id, err := c.producerIDs.Next(ctx, c.config.AllocateProducerIDs)
		if errors.Is(err, context.Canceled) { // the broker is stopping, and the client must try again
			return reject(kerr.CoordinatorLoadInProgress)
		}
		if err != nil {
			c.config.Logger.Warn("no producer id could be given", "error", err)
			return reject(kafkaerr.Of(err))
		}
		return wire.Reply{Body: wire.Message(respond(txn.Reply{Producer: txn.Producer{ID: id}}))}
	case len(*r.TransactionalID) > math.MaxInt16: // its length would wrap around in the key, which then names another id
		return reject(kerr.InvalidRequest)
	case r.Enable2PC && !c.config.Settings().TransactionTwoPhase:
		return reject(kerr.TransactionalIDAuthorizationFailed)
	}
	id := *r.TransactionalID
	err := c.limits.CheckTimeout(init.Timeout)
	if err != nil && !init.TwoPhase {
		c.ReportRefusal(req, err)
		return reject(err)
	}
	if init.Fresh, err = c.freshProducerID(ctx, id); err != nil {
		return reject(err)
	}
	return c.submit(req, id, respond, func(t *txn.Txn, at txn.Instant, w txn.Waiter) txn.Effects {
		return t.Init(at, w, init)
	})
}

func initResponse(version int16, reply txn.Reply) kmsg.Response {
	resp := twophase.NewResponse(version)
	resp.ErrorCode = errorCode(reply.Err, version, initFencedVersion)
	resp.ProducerID, resp.ProducerEpoch = reply.Producer.ID, reply.Producer.Epoch
	if o := reply.Ongoing; o != nil {
		resp.OngoingTxnProducerID, resp.OngoingTxnProducerEpoch = o.ID, o.Epoch
	}
	return resp
}
