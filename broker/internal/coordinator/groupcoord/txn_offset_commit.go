package groupcoord

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/coordinator/groupcoord/group"
	"gregor/broker/internal/coordinator/txncoord"
	"gregor/broker/internal/coordinator/txncoord/txn"
	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/replication/replica"
	"gregor/wire"
)

// The first versions of TxnOffsetCommit with a feature.
const (
	txnLoadingVersion   = 2 // the client understands COORDINATOR_LOAD_IN_PROGRESS
	txnMemberVersion    = 3 // the request names the member and its generation
	txnAbortableVersion = 4 // the client understands TRANSACTION_ABORTABLE
	txnAddVersion       = 5 // the request adds the group's partition; the client retries on CONCURRENT_TRANSACTIONS
	txnTopicIDVersion   = 6
)

// handleTxnOffsetCommit stores offsets that take effect when their transaction commits. Like a produced batch, they
// are written only while the transaction includes their partition, which is the group's in __consumer_offsets.
func (c *Coordinator) handleTxnOffsetCommit(_ context.Context, req api.Request) wire.Reply {
	r := req.Body.(*kmsg.TxnOffsetCommitRequest)
	w := &pendingTxnCommit{sender: req, request: r, wake: req.Wake, resp: kmsg.NewPtrTxnOffsetCommitResponse()}
	denied := req.Check(api.Write, api.TransactionalID(r.TransactionalID))
	if denied == nil {
		denied = req.Check(api.Read, api.Group(r.Group))
	}
	c.collectTxnOffsets(req, w, kafkaerr.Of(denied))
	if denied != nil {
		return wire.Reply{Body: wire.Message(w.resp)}
	}
	if err := c.guardTxnCommit(w); err != nil {
		w.setError(err)
		return wire.Reply{Body: wire.Message(w.resp)}
	}
	if w.guard.NeedsPrepare() {
		w.guard.Prepare(req.Wake)
	}
	return api.Await(w)
}

// pendingTxnCommit is a TxnOffsetCommit that waits for its guard, and then for its records to be durable.
type pendingTxnCommit struct {
	sender   api.Request // valid until the last Poll
	request  *kmsg.TxnOffsetCommitRequest
	wake     func()
	resp     *kmsg.TxnOffsetCommitResponse
	shard    *shard
	guard    *txncoord.Guard
	topics   []*replica.Topic
	offsets  []group.PartitionOffset
	accepted []*kmsg.TxnOffsetCommitResponseTopicPartition // the results of offsets

	deadline time.Time // zero until commit has run
	result   atomic.Pointer[group.Reply]
}

// collectTxnOffsets prepares the response with the errors of single partitions, and keeps the offsets of the others.
// If denied is not nil, it is the error of every partition.
func (c *Coordinator) collectTxnOffsets(req api.Request, w *pendingTxnCommit, denied *kerr.Error) {
	r := w.request
	now := c.config.Now().UnixMilli()
	w.resp.Topics = make([]kmsg.TxnOffsetCommitResponseTopic, len(r.Topics))
	for i := range r.Topics {
		in, out := &r.Topics[i], &w.resp.Topics[i]
		out.Topic, out.TopicID = in.Topic, in.TopicID
		out.Partitions = make([]kmsg.TxnOffsetCommitResponseTopicPartition, len(in.Partitions))
		var t *replica.Topic
		topicErr := denied
		if denied == nil {
			t, topicErr = c.readableTopic(req, r.Version >= txnTopicIDVersion, in.Topic, in.TopicID)
		}
		if t != nil {
			w.topics = append(w.topics, t)
		}
		for j := range in.Partitions {
			p, res := &in.Partitions[j], &out.Partitions[j]
			res.Partition = p.Partition
			if rejected := c.checkOffset(t, topicErr, p.Partition, p.Metadata); rejected != nil {
				res.ErrorCode = rejected.Code
				continue
			}
			o := group.Offset{Offset: p.Offset, LeaderEpoch: max(p.LeaderEpoch, -1), Committed: now, Expires: -1}
			o.TopicID = t.ID
			if p.Metadata != nil {
				o.Metadata = *p.Metadata
			}
			w.accepted = append(w.accepted, res)
			at := group.Partition{Topic: t.Name, Number: p.Partition}
			w.offsets = append(w.offsets, group.PartitionOffset{Partition: at, Offset: o})
		}
	}
}

// guardTxnCommit sets the shard and the guard of w.
func (c *Coordinator) guardTxnCommit(w *pendingTxnCommit) (err *kerr.Error) {
	r := w.request
	if w.shard, err = c.findForChange(r.Group); err != nil {
		return err
	}
	w.guard, err = c.config.Transactions.Guard(txncoord.Write{
		TransactionalID: r.TransactionalID,
		Producer:        txn.Producer{ID: r.ProducerID, Epoch: r.ProducerEpoch},
		Partitions:      []txn.Partition{{Topic: replica.OffsetsTopic, Number: w.shard.Partition.Index}},
		AddPartitions:   r.Version >= txnAddVersion,
	})
	if err == kerr.NotCoordinator {
		return kerr.CoordinatorNotAvailable // the client did find the group's coordinator
	}
	return err
}

// commit gives the offsets to the group, if the guard admits them.
func (w *pendingTxnCommit) commit() {
	r := w.request
	commit := &group.TxnCommit{
		Producer: group.Producer{ID: r.ProducerID, Epoch: r.ProducerEpoch},
		Commit:   group.Commit{Generation: -1, Version: r.Version, Offsets: w.offsets},
	}
	if r.Version >= txnMemberVersion {
		commit.Generation, commit.MemberID, commit.InstanceID = r.Generation, r.MemberID, r.InstanceID
	}
	w.guard.Begin()
	defer w.guard.End()
	if err := w.guard.Enter(w.shard.Partition, txn.Producer(commit.Producer)); err != nil {
		w.result.Store(&group.Reply{Err: err})
		return
	}
	defer w.guard.Leave(w.shard.Partition)
	w.shard.Event(r.Group, func(m *machine, at group.Instant) group.Effects {
		return m.commitTo(at, w.topics, &commit.Commit, func() group.Effects { return m.CommitTxn(at, w, commit) })
	})
}

func (w *pendingTxnCommit) receive(r group.Reply) {
	w.result.Store(&r)
	w.wake()
}

// Poll implements wire.Pending.
func (w *pendingTxnCommit) Poll(now time.Time) (wire.Reply, bool) {
	if !w.guard.Prepared() {
		return wire.Reply{}, false
	}
	if w.deadline.IsZero() {
		w.deadline = now.Add(w.shard.c.config.Settings.OffsetsCommitTimeout)
		w.commit()
	}
	r := w.result.Load()
	switch {
	case r != nil && r.Err != nil:
		w.shard.c.config.Transactions.ReportRefusal(w.sender, r.Err)
		w.setError(r.Err)
	case r != nil:
	case !now.Before(w.deadline):
		w.setError(kerr.CoordinatorNotAvailable) // the offsets may still become durable, but a retry does no harm
	default:
		return wire.Reply{}, false
	}
	return wire.Reply{Body: wire.Message(w.resp)}, true
}

// setError fails all partitions that have no error of their own.
func (w *pendingTxnCommit) setError(err *kerr.Error) {
	for _, res := range w.accepted {
		res.ErrorCode = w.errorForVersion(err).Code
	}
}

// errorForVersion translates err to one that the client understands.
func (w *pendingTxnCommit) errorForVersion(err *kerr.Error) *kerr.Error {
	v := w.request.Version
	switch {
	case err == kerr.ProducerFenced:
		return kerr.InvalidProducerEpoch
	case err == kerr.TransactionAbortable && v < txnAbortableVersion:
		return kerr.InvalidTxnState
	case err == kerr.ConcurrentTransactions && v < txnAddVersion:
		err = kerr.CoordinatorLoadInProgress
	}
	if err == kerr.CoordinatorLoadInProgress && v < txnLoadingVersion {
		return kerr.CoordinatorNotAvailable
	}
	return err
}

// Deadline implements wire.Pending.
func (w *pendingTxnCommit) Deadline() time.Time { return w.deadline }

// Cancel implements wire.Pending. A commit that has begun takes effect anyway.
func (w *pendingTxnCommit) Cancel() { w.guard.End() }
