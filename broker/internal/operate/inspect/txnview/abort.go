package txnview

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/coordinator/txncoord/txn"
	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/operate/inspect/adminrelay"
	"gregor/internal/admin"
	"gregor/internal/protocol"
	"gregor/internal/protocol/placement"
)

// Abort is a transaction that can be aborted.
type Abort struct {
	Transaction Transaction `json:"transaction"`
	Warnings    []string    `json:"warnings"`
	// Identity differs for every other transaction, also of the same producer.
	Identity []int64 `json:"-"`

	hanging activeProducer // the producer of a hanging transaction
}

// notAbortable is the error for a transaction that has ended, or is ending.
func notAbortable(format string, args ...any) error {
	return kafkaerr.New(kerr.InvalidTxnState, "nothing was aborted: "+format, args...)
}

// PlanAbort returns the open transaction of a transactional id. The user needs WRITE on the id.
func PlanAbort(ctx context.Context, c relay.Caller, id string) (Abort, error) {
	if err := c.Request().Check(api.Write, api.TransactionalID(id)); err != nil {
		return Abort{}, err
	}
	report, err := Explain(ctx, c, id)
	if err != nil {
		return Abort{}, err
	}
	t := report.Transactions[0]
	warnings, err := abortable(t).CheckAbort()
	return Abort{Transaction: t, Warnings: warnings, Identity: []int64{t.ProducerID, t.Since.UnixMilli()}}, err
}

func abortable(t Transaction) admin.Transaction {
	return admin.Transaction{
		ID: t.ID, State: t.State, Started: t.Since.UnixMilli(), TwoPhase: t.Status == TwoPhase, Coordinator: t.Coordinator,
	}
}

// PlanAbortHanging returns the hanging transaction that holds back a partition. It refuses one that a coordinator
// knows: after a marker in one partition, the rest could commit. The user needs ALTER on the cluster, and READ on the
// topic.
func PlanAbortHanging(ctx context.Context, c relay.Caller, topic string, partition int32) (Abort, error) {
	user := c.Request()
	if err := user.Check(api.Alter, api.Cluster()); err != nil {
		return Abort{}, err
	}
	if err := user.Check(api.Read, api.Topic(topic)); err != nil {
		return Abort{}, err
	}
	report, err := Holding(ctx, c, Scope{Topics: []string{topic}, Partition: &partition})
	if err != nil {
		return Abort{}, err
	}
	hangs := len(report.Transactions) > 0 && report.Transactions[0].Status == Hanging
	if !hangs && len(report.Silent) > 0 {
		return Abort{}, report.Silent[0]
	}
	if !hangs {
		return Abort{}, notAbortable("no hanging transaction holds back %.255s-%d", topic, partition)
	}
	t := report.Transactions[0]
	p, err := describeProducer(ctx, c, t)
	warnings := []string{}
	if t.MayBeCommitted() {
		warnings = append(warnings, protocol.MayBeCommittedWarning().String())
	}
	return Abort{
		Transaction: t, Warnings: warnings, hanging: p,
		Identity: []int64{p.ProducerID, int64(p.ProducerEpoch), p.CurrentTxnStartOffset, int64(p.LastSequence)},
	}, err
}

type activeProducer = kmsg.DescribeProducersResponseTopicPartitionActiveProducer

// describeProducer returns what the leader knows of the producer of a hanging transaction.
func describeProducer(ctx context.Context, c relay.Caller, t Transaction) (activeProducer, error) {
	at, req := t.Partitions[0], kmsg.NewPtrDescribeProducersRequest()
	req.Topics = []kmsg.DescribeProducersRequestTopic{{Topic: at.Topic, Partitions: []int32{at.Partition}}}
	resp, err := relay.Send[*kmsg.DescribeProducersResponse](ctx, c, at.Leader, req)
	if err != nil {
		return activeProducer{}, err
	}
	found := resp.Topics[0].Partitions[0]
	if err := relay.ErrorOf(found.ErrorCode, found.ErrorMessage); err != nil {
		return activeProducer{}, err
	}
	i := slices.IndexFunc(found.ActiveProducers, func(p activeProducer) bool {
		return p.ProducerID == t.ProducerID && p.CurrentTxnStartOffset >= 0 && p.CurrentTxnStartOffset <= at.LastStable
	})
	if i < 0 {
		return activeProducer{}, notAbortable("the transaction in %s-%d has just ended", at.Topic, at.Partition)
	}
	return found.ActiveProducers[i], nil
}

// Apply aborts the transaction. The coordinator or the leader does that only if it is still the same one.
func (a Abort) Apply(ctx context.Context, c relay.Caller) error {
	t := a.Transaction
	if t.Status == Hanging {
		at := t.Partitions[0]
		return admin.HangingTransaction{
			ID: placement.ID{Topic: at.Topic, Partition: at.Partition}, Leader: at.Leader,
			ProducerID: t.ProducerID, ProducerEpoch: t.ProducerEpoch, CoordinatorEpoch: a.hanging.CoordinatorEpoch,
			HangingAbort: protocol.HangingAbort{StartOffset: a.hanging.CurrentTxnStartOffset, LastSequence: a.hanging.LastSequence},
		}.Abort(ctx, adminrelay.Cluster(c))
	}
	if _, err := abortable(t).Abort(ctx, adminrelay.Cluster(c), relay.GatherTimeout); err != nil {
		return err
	}
	relay.Settle(ctx, func(ctx context.Context) bool {
		now, err := relay.Ask(ctx, c, t.Coordinator, askCoordinator, coordinatorQuery{ID: []byte(t.ID)})
		return err != nil || len(now.Found) == 0 || now.Found[0].State != txn.PrepareAbort
	})
	return nil
}
