package txncoord

import (
	"context"
	"math"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/coordinator/txncoord/txn"
	"gregor/broker/internal/core/relay"
	"gregor/internal/protocol"
	"gregor/log/producer"
)

// Releases up to 0.6 could let a producer run a transaction at the highest epoch (KAFKA-20090). The epoch of its
// markers overflowed, the leaders dropped them, and the coordinator completed the transaction. It is still open in its
// partitions, and __transaction_state has the only evidence of its outcome, until that is compacted.
//
// MarkerRecovery ends it like any transaction without a marker, but the evidence is different, and 0.7 can give it too.
// A producer id has at most one such transaction, and a decision never changes, so the answer of any coordinator is
// valid, even of one that has been replaced.

// askOutcomes asks a broker how the transactions of some producer ids at the highest epoch have ended.
const askOutcomes = relay.Question[[]int64, outcomes]("txn.outcomes")

// outcomes says for producer ids that have used up their epochs whether their last transaction was committed.
type outcomes map[int64]bool

// note looks for an outcome in a record of __transaction_state that t has just replayed.
func (o outcomes) note(t *txn.Txn, value []byte) error {
	epoch := t.Producer().Epoch
	complete := t.State() == txn.CompleteCommit || t.State() == txn.CompleteAbort
	if t.State() == txn.Dead || epoch > 0 || (epoch == 0 && !complete) {
		return nil
	}
	v := kmsg.NewTxnMetadataValue()
	if err := v.ReadFrom(value); err != nil {
		return err
	}
	switch {
	case epoch < 0:
		// A commit gives the producer a new id, so only its own record has the overflowed epoch. Every other record
		// with a negative epoch is an abort by the coordinator, or follows one.
		commit := t.State() == txn.PrepareCommit && isOverflowedCommit(epoch, v.ClientTransactionVersion)
		o.add(v.ProducerID, commit)
	case v.ClientTransactionVersion >= 2 && v.PreviousProducerID >= 0 && v.PreviousProducerID != v.ProducerID:
		// This completes the last transaction of the previous id. It outlasts the decision if the producer stops here.
		o.add(v.PreviousProducerID, t.State() == txn.CompleteCommit)
	}
	return nil
}

// add keeps the first outcome of a producer id, whose record is the closest to the transaction.
func (o outcomes) add(producerID int64, commit bool) {
	if _, known := o[producerID]; !known {
		o[producerID] = commit
	}
}

// isOverflowedCommit reports whether a commit with this epoch and transaction version is that of a transaction at the
// highest epoch. Below version 2 a commit keeps its epoch, so it would be of a later transaction.
func isOverflowedCommit(epoch, version int16) bool { return epoch == math.MinInt16 && version >= 2 }

// withoutOverflow gives the highest epoch to a marker whose epoch has overflowed. Such a marker comes from a decision
// that a release up to 0.6 has stored. Epoch -1 means no producer.
func withoutOverflow(m producer.Marker) producer.Marker {
	if (!m.Commit && m.Epoch < -1) || isOverflowedCommit(m.Epoch, m.Version) {
		m.Epoch = protocol.HighestEpoch
	}
	return m
}

func (c *Coordinator) outcomesOf(_ context.Context, producerIDs []int64) (outcomes, error) {
	found := outcomes{}
	for _, p := range c.Shards() {
		if p.Err() != nil {
			continue
		}
		for _, id := range producerIDs {
			if commit, known := p.retired[id]; known {
				found[id] = commit
			}
		}
	}
	return found, nil
}

// overrideAtHighestEpoch sets the verdicts on the transactions at the highest epoch whose outcome is known.
func overrideAtHighestEpoch(ctx context.Context, self relay.Caller, open []suspect, found []verdict) {
	var producerIDs []int64
	for _, t := range open {
		if t.seen.Epoch == protocol.HighestEpoch {
			producerIDs = append(producerIDs, t.producerID)
		}
	}
	if len(producerIDs) == 0 {
		return
	}
	all := outcomes{}
	replies, _, _ := relay.AskAll(ctx, self, askOutcomes, producerIDs)
	for _, r := range replies {
		for id, commit := range r.Value {
			all.add(id, commit)
		}
	}
	for i, t := range open {
		switch commit, known := all[t.producerID]; {
		case !known || t.seen.Epoch != protocol.HighestEpoch:
		case commit:
			found[i] = verdictCommitted
		default:
			found[i] = verdictAborted
		}
	}
}
