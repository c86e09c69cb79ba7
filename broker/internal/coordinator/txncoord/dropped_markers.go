package txncoord

import (
	"context"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/txn"
	"gregor/internal/limits/backoff"
	"gregor/internal/protocol"
	"gregor/log"
	"gregor/log/producer"
)

// Releases up to 0.6 could let a producer run a transaction at the highest epoch (KAFKA-20090). The epoch of its
// markers overflowed, the leaders dropped them, and the coordinator completed the transaction. It is still open in its
// partitions, and __transaction_state has the only evidence of its outcome, until that is compacted.
//
// The leader of such a partition asks the coordinators for the outcome and writes the marker. A producer id has at most
// one such transaction, and a decision never changes, so the answer of any coordinator is valid, even of one that has
// been replaced. Without an answer the transaction stays open, for an operator to end.

// askOutcomes asks a broker how the transactions of some producer ids at the highest epoch have ended.
const askOutcomes = relay.Question[[]int64, outcomes]("txn.outcomes")

// lastOutcomeRetry limits the delay between two questions, as when the coordinator has not been upgraded yet.
const lastOutcomeRetry = 10 * time.Second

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
// that an older release has stored, or from a coordinator that still runs one. Epoch -1 means no producer.
func withoutOverflow(m producer.Marker) producer.Marker {
	if (!m.Commit && m.Epoch < -1) || isOverflowedCommit(m.Epoch, m.Version) {
		m.Epoch = protocol.HighestEpoch
	}
	return m
}

// MarkerRecovery ends the transactions with dropped markers in the partitions that this broker leads.
type MarkerRecovery struct {
	c         *Coordinator
	questions *relay.Registry
	self      relay.Caller // may be read once started is closed
	started   chan struct{}
}

// NewMarkerRecovery returns a recovery that is not started yet. It answers the questions of other brokers at once.
func (c *Coordinator) NewMarkerRecovery(questions *relay.Registry) *MarkerRecovery {
	relay.AnswerBrokers(questions, askOutcomes, c.outcomesOf)
	return &MarkerRecovery{c: c, questions: questions, started: make(chan struct{})}
}

// Start lets the recovery ask questions, for which the broker must be listening. It stops with the coordinator.
func (r *MarkerRecovery) Start() {
	r.self = r.questions.Unrestricted()
	close(r.started)
}

// Observer returns the observer that finds the transactions. One look for each leader epoch is enough, because this
// broker drops no marker while it leads.
func (r *MarkerRecovery) Observer() replica.Observer {
	return replica.Observer{
		ReplicaChanged: r.check,
		// A single broker leads its stored partitions from the start, without a change of roles.
		TopicAdded: func(t *replica.Topic, _ bool) {
			for _, p := range t.Partitions() {
				r.check(p)
			}
		},
	}
}

func (r *MarkerRecovery) check(p *replica.Partition) {
	lead := p.Leadership()
	if !lead.IsLeader || p.Log == nil || len(openAtHighestEpoch(p.Log)) == 0 {
		return
	}
	r.c.Go(func(ctx context.Context) {
		select {
		case <-ctx.Done():
		case <-r.started:
			r.c.recoverPartition(ctx, r.self, p, lead.Epoch)
		}
	})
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

func openAtHighestEpoch(l *log.Log) []log.ProducerInfo {
	isLower := func(t log.ProducerInfo) bool { return t.Epoch != protocol.HighestEpoch }
	return slices.DeleteFunc(l.OpenTransactions(), isLower)
}

// recoverPartition runs until p has no open transaction at the highest epoch, or until the leader epoch ends.
func (c *Coordinator) recoverPartition(
	ctx context.Context, self relay.Caller, p *replica.Partition, leaderEpoch int32,
) {
	var delay backoff.Backoff
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(delay.Next(firstRetry, lastOutcomeRetry)):
		}
		if p.CheckLeader() != nil || p.LeaderEpoch() != leaderEpoch {
			return
		}
		open := openAtHighestEpoch(p.Log)
		if len(open) == 0 {
			return
		}
		// Failures are only retried: health reports the transaction for as long as it hangs.
		known := gatherOutcomes(ctx, self, open)
		for _, t := range open {
			if commit, ok := known[t.ProducerID]; ok {
				c.writeDroppedMarker(p, t, commit)
			}
		}
	}
}

// gatherOutcomes asks all brokers, since a log does not have the transactional id that would name the coordinator.
func gatherOutcomes(ctx context.Context, self relay.Caller, open []log.ProducerInfo) outcomes {
	var producerIDs []int64
	for _, t := range open {
		producerIDs = append(producerIDs, t.ProducerID)
	}
	all := outcomes{}
	replies, _, _ := relay.AskAll(ctx, self, askOutcomes, producerIDs)
	for _, r := range replies {
		for id, commit := range r.Value {
			all.add(id, commit)
		}
	}
	return all
}

func (c *Coordinator) writeDroppedMarker(p *replica.Partition, t log.ProducerInfo, commit bool) {
	if p.Log.CheckComplete(t.TxnFirstOffset, p.Log.EndOffset()) != nil {
		return // the missing offsets may have the marker of an earlier transaction, which ended the other way
	}
	m := producer.Marker{
		ProducerID: t.ProducerID, Epoch: t.Epoch, CoordinatorEpoch: max(t.CoordinatorEpoch, 0), Commit: commit,
	}
	// The condition also keeps the marker out of a mirror, whose producer ids are those of another cluster.
	seen := &protocol.HangingAbort{StartOffset: t.TxnFirstOffset, LastSequence: t.LastSequence}
	if c.appendMarker(p, m, seen, unawaited{}) == nil {
		c.config.Logger.Info("wrote a transaction marker that an earlier release had dropped",
			"topic", p.Topic.Name, "partition", p.Index, "producer", t.ProducerID, "first_offset", t.TxnFirstOffset,
			"commit", commit)
	}
}

// unawaited is the waiter of a recovered marker. If that is lost with its leader, the next leader writes it again.
type unawaited struct{}

// Stored implements coordinator.Waiter.
func (unawaited) Stored(uint64, *kerr.Error) {}
