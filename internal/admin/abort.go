package admin

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/protocol"
	"gregor/internal/protocol/placement"
)

// Transaction is the latest transaction of a transactional id, as its coordinator has described it.
type Transaction struct {
	ID, State   string
	Started     int64 // in milliseconds since 1970
	TwoPhase    bool
	Coordinator int32
}

func notAborted(format string, args ...any) error {
	return errorf(kerr.InvalidTxnState, "nothing was aborted: "+format, args...)
}

// CheckAbort refuses a transaction whose outcome is decided.
func (t Transaction) CheckAbort() (warnings []string, err error) {
	if t.State != "Ongoing" {
		return nil, notAborted("%.250q has no open transaction; its state is %s", t.ID, t.State)
	}
	if t.TwoPhase {
		return []string{"This is part of a two-phase commit. Abort it only if the other participants have not committed."}, nil
	}
	return []string{}, nil
}

// Abort makes the coordinator abort the transaction in all partitions, and waits up to a limit while it is busy. gregor
// refuses if that transaction has ended. Apache Kafka aborts whichever is open, and also does what Fence does.
func (t Transaction) Abort(ctx context.Context, c Cluster, limit time.Duration) (fenced bool, err error) {
	return t.initProducer(ctx, c, limit, protocol.AbortRequest(t.ID, t.Started))
}

// Fence initializes the transactional id as a new producer would, so that the present producer has to start again.
func (t Transaction) Fence(ctx context.Context, c Cluster, limit time.Duration) error {
	req := protocol.AbortRequest(t.ID, t.Started)
	req.UnknownTags = kmsg.Tags{}
	_, err := t.initProducer(ctx, c, limit, req)
	return err
}

func (t Transaction) initProducer(
	ctx context.Context, c Cluster, limit time.Duration, req *kmsg.InitProducerIDRequest,
) (fenced bool, err error) {
	req.Version = 5 // the last that keeps the tagged field
	err = retry(ctx, limit, func() error {
		resp, err := request[*kmsg.InitProducerIDResponse](ctx, c, Target{Role: Owner, Broker: t.Coordinator}, req)
		if err != nil {
			return err
		}
		fenced = resp.ProducerID >= 0
		return kerr.ErrorForCode(resp.ErrorCode)
	}, kerr.ConcurrentTransactions)
	switch {
	case errors.Is(err, kerr.InvalidTxnState):
		return false, notAborted("the transaction of %.250q has meanwhile ended", t.ID)
	case errors.Is(err, kerr.ConcurrentTransactions):
		return false, errorf(kerr.InvalidTxnState, "the transaction of %.250q is changing or ending; look at it again", t.ID)
	case err != nil:
		return false, fmt.Errorf("the coordinator has not confirmed the abort: %w", err)
	}
	return fenced, nil
}

// HangingTransaction is open in a partition, as its leader has described it. It must be unknown to the coordinators:
// after a marker in one partition, the rest of a known transaction could commit.
type HangingTransaction struct {
	placement.ID
	protocol.HangingAbort
	Leader           int32
	ProducerID       int64
	ProducerEpoch    int16
	CoordinatorEpoch int32
}

// Abort writes the abort marker. gregor refuses if the transaction has ended or got more records.
func (t HangingTransaction) Abort(ctx context.Context, c Cluster) error {
	err := t.writeMarker(ctx, c, false)
	if errors.Is(err, kerr.InvalidTxnState) {
		return notAborted("the transaction in %v has just ended or got more records", t.ID)
	}
	return err
}

// Commit is like Abort, for a transaction whose commit marker was dropped.
func (t HangingTransaction) Commit(ctx context.Context, c Cluster) error {
	err := t.writeMarker(ctx, c, true)
	if errors.Is(err, kerr.InvalidTxnState) {
		return fmt.Errorf("nothing was committed: the transaction in %v has just ended or got more records", t.ID)
	}
	return err
}

func (t HangingTransaction) writeMarker(ctx context.Context, c Cluster, commit bool) error {
	req := kmsg.NewPtrWriteTxnMarkersRequest()
	req.Markers = []kmsg.WriteTxnMarkersRequestMarker{{
		ProducerID: t.ProducerID, ProducerEpoch: t.ProducerEpoch, CoordinatorEpoch: max(t.CoordinatorEpoch, 0),
		Committed: commit,
		Topics:    []kmsg.WriteTxnMarkersRequestMarkerTopic{{Topic: t.Topic, Partitions: []int32{t.Partition}}},
	}}
	t.Restrict(req)
	// A client that routes the request itself would rebuild it without the tagged field.
	resp, err := request[*kmsg.WriteTxnMarkersResponse](ctx, c, Target{Role: ExactBroker, Broker: t.Leader}, req)
	if err != nil {
		return err
	}
	if len(resp.Markers) == 0 || len(resp.Markers[0].Topics) == 0 || len(resp.Markers[0].Topics[0].Partitions) == 0 {
		return fmt.Errorf("the leader of %v has not confirmed the marker; look at the transaction again", t.ID)
	}
	return kerr.ErrorForCode(resp.Markers[0].Topics[0].Partitions[0].ErrorCode)
}
