package transactions

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/api"
	"gregor/broker/internal/replica"
	"gregor/broker/txn"
	"gregor/wire"
)

// The first versions of AddPartitionsToTxn with a feature.
const (
	addFencedVersion  = 2 // the client understands PRODUCER_FENCED; also of AddOffsetsToTxn
	addBatchedVersion = 4 // for brokers: several transactions in a request, and verification without adding
)

type (
	addRequestTxn  = kmsg.AddPartitionsToTxnRequestTransaction
	addResponseTxn = kmsg.AddPartitionsToTxnResponseTransaction
)

func (c *Coordinator) handleAddPartitionsToTxn(_ context.Context, req api.Request) wire.Reply {
	r := req.Body.(*kmsg.AddPartitionsToTxnRequest)
	a := &pendingAdd{wake: req.Wake, version: r.Version, resp: kmsg.NewPtrAddPartitionsToTxnResponse()}
	all := r.Transactions
	if r.Version < addBatchedVersion {
		one := kmsg.NewAddPartitionsToTxnRequestTransaction()
		one.TransactionalID, one.ProducerID, one.ProducerEpoch = r.TransactionalID, r.ProducerID, r.ProducerEpoch
		for _, t := range r.Topics {
			one.Topics = append(one.Topics,
				kmsg.AddPartitionsToTxnRequestTransactionTopic{Topic: t.Topic, Partitions: t.Partitions})
		}
		all = []addRequestTxn{one}
	}
	a.resp.Transactions = make([]addResponseTxn, len(all))
	a.left.Store(int32(len(all)) + 1)
	for i := range all {
		c.addPartitions(a, &all[i], &a.resp.Transactions[i])
	}
	a.left.Add(-1)
	return api.Await(a)
}

// addPartitions handles one transaction of the request. If one of its partitions does not exist, none is added.
func (c *Coordinator) addPartitions(a *pendingAdd, in *addRequestTxn, out *addResponseTxn) {
	one := &addResult{a, out}
	out.TransactionalID = in.TransactionalID
	partitions, missing := c.resolvePartitions(in, out)
	sender := txn.Producer{ID: in.ProducerID, Epoch: in.ProducerEpoch}
	p, err := c.Find(in.TransactionalID)
	switch {
	case in.TransactionalID == "":
		one.receive(rejection(kerr.InvalidRequest))
	case missing:
		a.left.Add(-1) // the response already has the errors
	case err != nil:
		one.receive(rejection(err))
	case in.VerifyOnly:
		one.verify(p, sender)
	default:
		version := int16(0)
		if a.version >= addBatchedVersion {
			version = 2
		}
		p.Event(in.TransactionalID, func(t *txn.Txn, at txn.Instant) txn.Effects {
			return t.Add(at, one, sender, partitions, version)
		})
	}
}

// resolvePartitions prepares the response for one transaction, and reports whether any of its partitions is missing.
func (c *Coordinator) resolvePartitions(in *addRequestTxn, out *addResponseTxn) (all []txn.Partition, missing bool) {
	out.Topics = make([]kmsg.AddPartitionsToTxnResponseTransactionTopic, len(in.Topics))
	for i := range in.Topics {
		name := in.Topics[i].Topic
		out.Topics[i].Topic = name
		t := c.config.Catalog.ByName(name)
		for _, n := range in.Topics[i].Partitions {
			res := kmsg.NewAddPartitionsToTxnResponseTransactionTopicPartition()
			res.Partition = n
			if t == nil || t.Partition(n) == nil {
				missing = true
				res.ErrorCode = kerr.UnknownTopicOrPartition.Code
			}
			out.Topics[i].Partitions = append(out.Topics[i].Partitions, res)
			all = append(all, txn.Partition{Topic: name, Number: n})
		}
	}
	if missing {
		eachPartition(out, func(_ txn.Partition, code *int16) {
			if *code == 0 {
				*code = kerr.OperationNotAttempted.Code
			}
		})
	}
	return all, missing
}

func eachPartition(out *addResponseTxn, f func(at txn.Partition, code *int16)) {
	for i := range out.Topics {
		for j := range out.Topics[i].Partitions {
			p := &out.Topics[i].Partitions[j]
			f(txn.Partition{Topic: out.Topics[i].Topic, Number: p.Partition}, &p.ErrorCode)
		}
	}
}

// pendingAdd is an AddPartitionsToTxn that waits for the results of its transactions.
type pendingAdd struct {
	wake    func()
	version int16
	resp    *kmsg.AddPartitionsToTxnResponse
	left    atomic.Int32 // transactions without a result, and one for the handler
}

// addResult receives the result of one transaction.
type addResult struct {
	pending *pendingAdd
	out     *addResponseTxn
}

func (a *addResult) receive(r txn.Reply) {
	eachPartition(a.out, func(_ txn.Partition, code *int16) {
		*code = errorCode(r.Err, a.pending.version, addFencedVersion)
	})
	if a.pending.left.Add(-1) == 0 {
		a.pending.wake()
	}
}

// verify reports for each partition whether it is in the transaction.
func (a *addResult) verify(p *shard, sender txn.Producer) {
	known := p.Read(a.out.TransactionalID, func(t *txn.Txn) {
		eachPartition(a.out, func(at txn.Partition, code *int16) {
			*code = errorCode(t.Admit(sender, at), a.pending.version, addFencedVersion)
		})
	})
	if !known {
		a.receive(rejection(p.missingIDError()))
		return
	}
	a.pending.left.Add(-1)
}

// Poll implements wire.Pending.
func (a *pendingAdd) Poll(time.Time) (wire.Reply, bool) {
	if a.left.Load() > 0 {
		return wire.Reply{}, false
	}
	if a.version < addBatchedVersion {
		for _, t := range a.resp.Transactions[0].Topics {
			one := kmsg.AddPartitionsToTxnResponseTopic{Topic: t.Topic}
			for _, p := range t.Partitions {
				one.Partitions = append(one.Partitions,
					kmsg.AddPartitionsToTxnResponseTopicPartition{Partition: p.Partition, ErrorCode: p.ErrorCode})
			}
			a.resp.Topics = append(a.resp.Topics, one)
		}
	}
	return wire.Reply{Body: wire.Message(a.resp)}, true
}

// Deadline implements wire.Pending. As for pendingReply, there is none.
func (a *pendingAdd) Deadline() time.Time { return time.Time{} }

// Cancel implements wire.Pending.
func (a *pendingAdd) Cancel() {}

func (c *Coordinator) handleAddOffsetsToTxn(ctx context.Context, req api.Request) wire.Reply {
	r := req.Body.(*kmsg.AddOffsetsToTxnRequest)
	respond := func(reply txn.Reply) kmsg.Response {
		resp := kmsg.NewPtrAddOffsetsToTxnResponse()
		resp.ErrorCode = errorCode(reply.Err, r.Version, addFencedVersion)
		return resp
	}
	if r.TransactionalID == "" {
		return wire.Reply{Body: wire.Message(respond(rejection(kerr.InvalidRequest)))}
	}
	at, err := c.offsetsPartitionFor(ctx, r.Group)
	if err != nil {
		return wire.Reply{Body: wire.Message(respond(rejection(err)))}
	}
	sender := txn.Producer{ID: r.ProducerID, Epoch: r.ProducerEpoch}
	return c.submit(req, r.TransactionalID, respond, func(t *txn.Txn, now txn.Instant, w txn.Waiter) txn.Effects {
		return t.Add(now, w, sender, []txn.Partition{at}, 0)
	})
}

// offsetsPartitionFor returns the partition of __consumer_offsets that stores a group.
func (c *Coordinator) offsetsPartitionFor(ctx context.Context, id string) (txn.Partition, *kerr.Error) {
	if err := c.offsets.EnsureTopic(ctx); err != nil {
		return txn.Partition{}, kerr.CoordinatorNotAvailable
	}
	n, err := c.offsets.PartitionFor(id)
	return txn.Partition{Topic: replica.OffsetsTopic, Number: n}, err
}
