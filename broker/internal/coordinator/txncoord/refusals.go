package txncoord

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/coordinator/txncoord/txn"
	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/refusal"
	"gregor/broker/internal/server/twophase"
	"gregor/internal/protocol"
)

// RefusalReason returns why a transactional producer cannot go on after an error. It is "" for other errors.
func RefusalReason(err *kerr.Error) refusal.Reason {
	if reason := refusal.ReasonOf(kmsg.EndTxn, err); reason.OfTransaction() {
		return reason
	}
	return ""
}

// RefusalMark makes one occasion of all requests that are refused after a producer was fenced.
func RefusalMark(p txn.Producer) int64 { return p.ID<<16 ^ int64(uint16(p.Epoch)) }

// ReportRefusal records the error of a producer's request about its transaction. err may be nil.
func (c *Coordinator) ReportRefusal(req api.Request, err *kerr.Error) {
	reason := RefusalReason(err)
	if reason == "" {
		return
	}
	if id, sender := senderOf(req); id != "" {
		c.config.Refusals.Add(req,
			refusal.Refusal{Reason: reason, TransactionalID: id, Error: err.Message, Mark: RefusalMark(sender)})
	}
}

// senderOf returns no transactional id for the requests of operators, and for those that a leader sends for a
// producer. The leader reports these itself.
func senderOf(req api.Request) (transactionalID string, sender txn.Producer) {
	switch r := req.Body.(type) {
	case *kmsg.AddPartitionsToTxnRequest:
		if r.Version < addBatchedVersion {
			return r.TransactionalID, txn.Producer{ID: r.ProducerID, Epoch: r.ProducerEpoch}
		}
	case *kmsg.AddOffsetsToTxnRequest:
		return r.TransactionalID, txn.Producer{ID: r.ProducerID, Epoch: r.ProducerEpoch}
	case *kmsg.TxnOffsetCommitRequest:
		return r.TransactionalID, txn.Producer{ID: r.ProducerID, Epoch: r.ProducerEpoch}
	case *kmsg.EndTxnRequest:
		return r.TransactionalID, txn.Producer{ID: r.ProducerID, Epoch: r.ProducerEpoch}
	case *kmsg.InitProducerIDRequest, *twophase.Request:
		init := twophase.Of(r)
		if init.TransactionalID != nil && protocol.AbortStarted(&init.InitProducerIDRequest) == 0 {
			return *init.TransactionalID, txn.Producer{ID: init.ProducerID, Epoch: init.ProducerEpoch}
		}
	}
	return "", txn.Producer{}
}
