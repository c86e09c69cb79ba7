package produce

import (
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/coordinator/txncoord"
	"gregor/broker/internal/coordinator/txncoord/txn"
	"gregor/broker/internal/core/api"
	"gregor/broker/internal/replication/replica"
	"gregor/log/batch"
	"gregor/wire"
)

// transaction decides whether the transactional batches of a request may be written (KIP-98, KIP-890).
type transaction struct {
	version int16           // of the request
	guard   *txncoord.Guard // nil if err is set or verification is off
	err     error           // rejects every transactional batch
	denied  error           // rejects the whole request, because the sender may not use the transactional id
}

// transactionOf returns the transaction of a request. Without transactional batches it allocates nothing.
func (h *Handler) transactionOf(req api.Request, r *kmsg.ProduceRequest) transaction {
	w, found, err := h.transactionalWrite(req, r)
	t := transaction{version: r.Version, err: err}
	if found && w.TransactionalID != "" {
		t.denied = req.Check(api.Write, api.TransactionalID(w.TransactionalID))
	}
	switch {
	case t.denied != nil:
		t.err = t.denied
	case err != nil:
	case !found || w.TransactionalID == "":
		t.err = kerr.TransactionalIDAuthorizationFailed
	case h.config.Transactions.Verifies(w):
		guard, err := h.config.Transactions.Guard(w)
		t.guard, t.err = guard, t.errorForVersion(err)
	}
	return t
}

// transactionalWrite describes the transactional batches of a request, and reports whether there are any. It leaves
// out the topics that the sender may not write to, because this broker would add them to the transaction in its own
// name.
func (h *Handler) transactionalWrite(
	req api.Request, r *kmsg.ProduceRequest,
) (w txncoord.Write, found bool, err error) {
	w.AddPartitions = r.Version >= addPartitionsVersion
	if r.TransactionID != nil {
		w.TransactionalID = *r.TransactionID
	}
	for i := range r.Topics {
		in := &r.Topics[i]
		for j := range in.Partitions {
			p := &in.Partitions[j]
			if !isTransactional(p.Records) {
				continue
			}
			found = true
			header, err := batch.ReadHeader(p.Records)
			if err != nil {
				continue // the check of the batch reports it
			}
			sender := txn.Producer{ID: header.ProducerID, Epoch: header.ProducerEpoch}
			if len(w.Partitions) > 0 && sender != w.Producer {
				return w, true, fmt.Errorf("transactional batches of several producers in one request: %w",
					kerr.InvalidProducerIDMapping)
			}
			w.Producer = sender
			t, _ := h.lookup(r.Version, in.Topic, in.TopicID)
			if t != nil && t.Partition(p.Partition) != nil && req.May(api.Write, api.Topic(t.Name)) {
				w.Partitions = append(w.Partitions, txn.Partition{Topic: t.Name, Number: p.Partition})
			}
		}
	}
	return w, found, nil
}

// isTransactional reads the attribute from a batch that has not been checked yet.
func isTransactional(b []byte) bool {
	return len(b) >= batch.HeaderSize && b[batch.MagicPos] == 2 &&
		b[batch.AttributesPos+1]&batch.AttrTransactional != 0
}

// enter returns nil if a transactional batch may be appended to p now. The caller must then call leave.
func (t *transaction) enter(p *replica.Partition, header *batch.Header) error {
	if t.guard == nil {
		return t.err
	}
	return t.errorForVersion(t.guard.Enter(p, txn.Producer{ID: header.ProducerID, Epoch: header.ProducerEpoch}))
}

func (t *transaction) leave(p *replica.Partition) {
	if t.guard != nil {
		t.guard.Leave(p)
	}
}

var errUncertain = errors.New("the partition has lost the end of its log, and with it the outcome of earlier " +
	"records of this producer. Abort the transaction, and see gregor explain txn")

// errorForVersion translates an error of the coordinator to one that the producer understands. Temporary ones become
// NOT_ENOUGH_REPLICAS, on which every client retries.
func (t *transaction) errorForVersion(err *kerr.Error) error {
	switch {
	case err == nil:
		return nil
	case err == kerr.ProducerFenced:
		return kerr.InvalidProducerEpoch
	case err == txncoord.ErrUncertain && t.version < abortableVersion:
		return fmt.Errorf("%w: %w", errUncertain, kerr.InvalidTxnState)
	case err == txncoord.ErrUncertain:
		return fmt.Errorf("%w: %w", errUncertain, kerr.TransactionAbortable)
	case err == kerr.TransactionAbortable && t.version < abortableVersion:
		return fmt.Errorf("partition is not in the transaction: %w", kerr.InvalidTxnState)
	case err == kerr.ConcurrentTransactions && t.version < addPartitionsVersion,
		err == kerr.CoordinatorLoadInProgress, err == kerr.CoordinatorNotAvailable, err == kerr.NotCoordinator:
		return fmt.Errorf(
			"the transaction coordinator does not know yet if the partition is in the transaction (%s): %w",
			err.Message, kerr.NotEnoughReplicas)
	}
	return err
}

// produceWhenPrepared appends the batches once the coordinator has added or verified their partitions. The reply does
// not allow pipelining, so that later requests cannot overtake this one.
func (h *Handler) produceWhenPrepared(req request) wire.Reply {
	holdRecords(req.body)
	if req.Spilled != nil {
		req.Spilled.Retain()
	}
	req.txn.guard.Prepare(req.Wake)
	return api.Await(&pendingTransaction{handler: h, req: req, spilled: req.Spilled})
}

// pendingTransaction is a request that waits for its guard, and then for its batches to be committed.
type pendingTransaction struct {
	handler *Handler
	req     request       // valid until the last Poll or Cancel
	commit  wire.Pending  // set once the batches are appended
	spilled *wire.Spilled // holds the batches until then, if they are too large for the heap
}

func (p *pendingTransaction) freeRecords() {
	if p.spilled != nil {
		p.spilled.Release()
		p.spilled = nil
	}
}

// Poll implements wire.Pending.
func (p *pendingTransaction) Poll(now time.Time) (wire.Reply, bool) {
	if p.commit != nil {
		return p.commit.Poll(now)
	}
	if !p.req.txn.guard.Prepared() {
		return wire.Reply{}, false
	}
	reply := p.handler.produce(&p.req)
	p.freeRecords()
	if p.commit = reply.Pending; p.commit != nil {
		return wire.Reply{}, false
	}
	return reply, true
}

// Deadline implements wire.Pending.
func (p *pendingTransaction) Deadline() time.Time {
	if p.commit != nil {
		return p.commit.Deadline()
	}
	return time.Time{}
}

// Cancel implements wire.Pending. Batches that have not been appended are dropped.
func (p *pendingTransaction) Cancel() {
	p.freeRecords()
	p.req.txn.guard.End()
	if p.commit != nil {
		p.commit.Cancel()
	}
}
