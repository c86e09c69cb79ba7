package txncoord

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/coordinator"
	"gregor/broker/internal/coordinator/txncoord/txn"
	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/replication/replica"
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
	a := &pendingAdd{
		coordinator: c, req: req, wake: req.Wake, version: r.Version, resp: kmsg.NewPtrAddPartitionsToTxnResponse(),
	}
	all := r.Transactions
	if r.Version < addBatchedVersion {
		a.client = clientOf(req)
		one := kmsg.NewAddPartitionsToTxnRequestTransaction()
		one.TransactionalID, one.ProducerID, one.ProducerEpoch = r.TransactionalID, r.ProducerID, r.ProducerEpoch
		for _, t := range r.Topics {
			one.Topics = append(one.Topics,
				kmsg.AddPartitionsToTxnRequestTransactionTopic{Topic: t.Topic, Partitions: t.Partitions})
		}
		all = []addRequestTxn{one}
	} else if err := req.Check(api.ClusterAction, api.Cluster()); err != nil {
		a.resp.ErrorCode = kafkaerr.Code(err)
		return wire.Reply{Body: wire.Message(a.resp)}
	}
	a.resp.Transactions = make([]addResponseTxn, len(all))
	for i := range all {
		c.addPartitions(req, a, &all[i], &a.resp.Transactions[i])
	}
	return api.Await(a)
}

// addPartitions handles one transaction of the request. If one of its partitions is denied or does not exist, none is
// added.
func (c *Coordinator) addPartitions(req api.Request, a *pendingAdd, in *addRequestTxn, out *addResponseTxn) {
	out.TransactionalID = in.TransactionalID
	var denied *kerr.Error
	if a.version < addBatchedVersion {
		denied = authorizeProducer(req, in.TransactionalID)
	}
	partitions, failed := c.resolvePartitions(req, in, out, denied)
	sender := txn.Producer{ID: in.ProducerID, Epoch: in.ProducerEpoch}
	p, err := c.Find(in.TransactionalID)
	if err == nil && !in.VerifyOnly {
		err = c.CheckMinISR(p)
	}
	switch {
	case in.TransactionalID == "" && denied == nil:
		a.expect(out).receive(rejection(kerr.InvalidRequest))
	case failed || denied != nil:
		// The response already has the errors.
	case err != nil:
		a.expect(out).receive(rejection(err))
	case in.VerifyOnly:
		a.verify(p, sender, out)
	default:
		version := int16(0)
		if a.version >= addBatchedVersion {
			version = 2
		}
		if a.deadline.IsZero() {
			a.deadline = p.Deadline(time.Now())
		}
		one, confirm := a.expect(out), c.mayBeReplaced(in.TransactionalID)
		p.Event(in.TransactionalID, func(t *txn.Txn, at txn.Instant) txn.Effects {
			return t.Add(at, one, sender, partitions, version, confirm)
		})
	}
}

// resolvePartitions prepares the response for one transaction, and reports whether any of its partitions has an
// error. If denied is not nil, it is the error of every partition.
func (c *Coordinator) resolvePartitions(
	req api.Request, in *addRequestTxn, out *addResponseTxn, denied *kerr.Error,
) (all []txn.Partition, failed bool) {
	out.Topics = make([]kmsg.AddPartitionsToTxnResponseTransactionTopic, len(in.Topics))
	for i := range in.Topics {
		name := in.Topics[i].Topic
		out.Topics[i].Topic = name
		t, topicErr := c.config.Catalog.ByName(name), denied
		if denied == nil && req.Version < addBatchedVersion {
			topicErr = authorizeTopic(req, name)
		}
		for _, n := range in.Topics[i].Partitions {
			res := kmsg.NewAddPartitionsToTxnResponseTransactionTopicPartition()
			res.Partition = n
			if topicErr != nil {
				failed, res.ErrorCode = true, topicErr.Code
			} else if t == nil || t.Partition(n) == nil {
				failed, res.ErrorCode = true, kerr.UnknownTopicOrPartition.Code
			}
			out.Topics[i].Partitions = append(out.Topics[i].Partitions, res)
			all = append(all, txn.Partition{Topic: name, Number: n})
		}
	}
	if failed {
		eachPartition(out, func(_ txn.Partition, code *int16) {
			if *code == 0 {
				*code = kerr.OperationNotAttempted.Code
			}
		})
	}
	return all, failed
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
	coordinator *Coordinator
	req         api.Request // valid until the last Poll
	wake        func()
	version     int16
	client      Client // zero for a broker
	resp        *kmsg.AddPartitionsToTxnResponse

	deadline time.Time
	results  []*addResult
	left     atomic.Int32 // results that have not been received
}

// expect returns a receiver whose result applies to all partitions of out.
func (a *pendingAdd) expect(out *addResponseTxn) *addResult {
	one := &addResult{pending: a, out: out}
	a.results = append(a.results, one)
	a.left.Add(1)
	return one
}

// addResult receives the result of one transaction.
type addResult struct {
	pending *pendingAdd
	out     *addResponseTxn
	reply   atomic.Pointer[txn.Reply]
}

func (a *addResult) sender() Client { return a.pending.client }

func (a *addResult) receive(r txn.Reply) {
	a.reply.Store(&r)
	if a.pending.left.Add(-1) == 0 {
		a.pending.wake()
	}
}

// verify reports for each partition whether it is in the transaction.
func (a *pendingAdd) verify(p *shard, sender txn.Producer, out *addResponseTxn) {
	known := p.Read(out.TransactionalID, func(t *txn.Txn) {
		eachPartition(out, func(at txn.Partition, code *int16) {
			*code = errorCode(t.Admit(sender, at), a.version, addFencedVersion)
		})
	})
	if !known || p.Resigned() {
		a.expect(out).receive(rejection(p.missingIDError()))
	}
}

// Poll implements wire.Pending.
func (a *pendingAdd) Poll(now time.Time) (wire.Reply, bool) {
	if a.left.Load() > 0 && !coordinator.Expired(a.deadline, now) {
		return wire.Reply{}, false
	}
	for _, one := range a.results {
		err := kerr.CoordinatorNotAvailable
		if r := one.reply.Load(); r != nil {
			err = r.Err
		}
		a.coordinator.ReportRefusal(a.req, err)
		result := errorCode(err, a.version, addFencedVersion)
		eachPartition(one.out, func(_ txn.Partition, code *int16) { *code = result })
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

// Deadline implements wire.Pending.
func (a *pendingAdd) Deadline() time.Time { return a.deadline }

// Cancel implements wire.Pending.
func (a *pendingAdd) Cancel() {}

func (c *Coordinator) handleAddOffsetsToTxn(ctx context.Context, req api.Request) wire.Reply {
	r := req.Body.(*kmsg.AddOffsetsToTxnRequest)
	respond := func(reply txn.Reply) kmsg.Response {
		resp := kmsg.NewPtrAddOffsetsToTxnResponse()
		resp.ErrorCode = errorCode(reply.Err, r.Version, addFencedVersion)
		return resp
	}
	if err := authorizeProducer(req, r.TransactionalID); err != nil {
		return wire.Reply{Body: wire.Message(respond(rejection(err)))}
	}
	if err := kafkaerr.Of(req.Check(api.Read, api.Group(r.Group))); err != nil {
		return wire.Reply{Body: wire.Message(respond(rejection(err)))}
	}
	if r.TransactionalID == "" {
		return wire.Reply{Body: wire.Message(respond(rejection(kerr.InvalidRequest)))}
	}
	at, err := c.offsetsPartitionFor(ctx, r.Group)
	if err != nil {
		return wire.Reply{Body: wire.Message(respond(rejection(err)))}
	}
	sender := txn.Producer{ID: r.ProducerID, Epoch: r.ProducerEpoch}
	confirm := c.mayBeReplaced(r.TransactionalID)
	return c.submit(req, r.TransactionalID, respond, func(t *txn.Txn, now txn.Instant, w txn.Waiter) txn.Effects {
		return t.Add(now, w, sender, []txn.Partition{at}, 0, confirm)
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
