package txncoord

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/coordinator/txncoord/txn"
	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/core/peers"
)

var errCoordinatorIsLocal = errors.New("this broker has become the coordinator")

// verifyRemote asks the coordinator on another broker to verify or add the partitions of w. It returns those that must
// not be written to.
func (c *Coordinator) verifyRemote(ctx context.Context, w Write) map[txn.Partition]*kerr.Error {
	resp, err := c.requestCoordinator(ctx, w)
	rejected := make(map[txn.Partition]*kerr.Error)
	rest := kerr.CoordinatorNotAvailable
	switch {
	case errors.Is(err, peers.ErrUnsupported) && !w.AddPartitions:
		return nil // the coordinator is older than verification, so no broker asks it
	case errors.Is(err, context.Canceled), errors.Is(err, errCoordinatorIsLocal):
		// A leader has changed or this broker is stopping, which is no failure. The producer tries again.
	case err != nil:
		if c.warnings.Allow() {
			c.config.Logger.Warn("transaction coordinator was not reached",
				"transactional.id", w.TransactionalID, "error", err)
		}
	case resp.ErrorCode == kerr.ClusterAuthorizationFailed.Code:
		rest = kerr.InvalidTxnState
		if c.warnings.Allow() {
			c.config.Logger.Error("the transaction coordinator denies this broker CLUSTER_ACTION; "+
				"add this broker's user to super.users there", "transactional.id", w.TransactionalID)
		}
	case resp.ErrorCode != 0:
		rest = kerr.TypedErrorForCode(resp.ErrorCode)
	}
	for _, at := range w.Partitions {
		rejected[at] = rest
	}
	if err != nil {
		return rejected
	}
	for i := range resp.Transactions {
		eachPartition(&resp.Transactions[i], func(at txn.Partition, code *int16) {
			if rejected[at] = kerr.TypedErrorForCode(*code); rejected[at] == nil {
				delete(rejected, at)
			}
		})
	}
	return rejected
}

// coordinatorEpoch returns the epoch of a transactional id's coordinator as this broker knows it, or -1. A broker that
// was elected under this epoch or a later one has every decision of earlier coordinators, even before it hears of its
// election, because it was in the ISR.
func (c *Coordinator) coordinatorEpoch(id string) int32 {
	n, err := c.PartitionFor(id)
	if p := c.partitionAt(txn.Partition{Topic: c.Topic(), Number: n}); err == nil && p != nil {
		return p.LeaderEpoch()
	}
	return -1
}

// requestCoordinator sends the request for w to the coordinator of its transactional id.
func (c *Coordinator) requestCoordinator(ctx context.Context, w Write) (*kmsg.AddPartitionsToTxnResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, cluster.RequestTimeout)
	defer cancel()
	// A restore can leave a running producer without the topic. It does not look for its coordinator again, and would
	// retry for ever instead of learning that its id is unknown.
	if err := c.EnsureTopic(ctx); err != nil {
		return nil, err
	}
	live := c.config.Cluster.Snapshot()
	to, err := c.LeaderFor(w.TransactionalID, live)
	if err != nil {
		return nil, err
	}
	if to == live.Self {
		return nil, errCoordinatorIsLocal
	}
	c.cancelWhenMoved(ctx, cancel, w, to)
	resp, err := c.config.Peers.Request(ctx, to, addRequest(w))
	if err != nil {
		return nil, err
	}
	if r, ok := resp.(*kmsg.AddPartitionsToTxnResponse); ok {
		return r, nil
	}
	return nil, fmt.Errorf("broker %d answers with a %T", to, resp)
}

// cancelWhenMoved cancels ctx if the transactional id gets another coordinator first, or all partitions another leader.
// The coordinator may be paused or out of reach, and the producer's connection serves nothing else meanwhile.
func (c *Coordinator) cancelWhenMoved(ctx context.Context, cancel context.CancelFunc, w Write, from int32) {
	c.After(leaderCheck, func() {
		if ctx.Err() != nil {
			return
		}
		live := c.config.Cluster.Snapshot()
		ledHere := slices.ContainsFunc(w.Partitions, func(at txn.Partition) bool { return c.leaderOf(at) == live.Self })
		if leader, _ := c.LeaderFor(w.TransactionalID, live); leader != from || !ledHere {
			cancel()
			return
		}
		c.cancelWhenMoved(ctx, cancel, w, from)
	})
}

func addRequest(w Write) *kmsg.AddPartitionsToTxnRequest {
	one := kmsg.NewAddPartitionsToTxnRequestTransaction()
	one.TransactionalID, one.VerifyOnly = w.TransactionalID, !w.AddPartitions
	one.ProducerID, one.ProducerEpoch = w.Producer.ID, w.Producer.Epoch
	index := make(map[string]int)
	for _, at := range w.Partitions {
		n, ok := index[at.Topic]
		if !ok {
			n = len(one.Topics)
			index[at.Topic] = n
			one.Topics = append(one.Topics, kmsg.AddPartitionsToTxnRequestTransactionTopic{Topic: at.Topic})
		}
		one.Topics[n].Partitions = append(one.Topics[n].Partitions, at.Number)
	}
	req := kmsg.NewPtrAddPartitionsToTxnRequest()
	req.Transactions = append(req.Transactions, one)
	return req
}
