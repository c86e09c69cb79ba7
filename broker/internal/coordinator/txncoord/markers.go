package txncoord

import (
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/coordinator"
	"gregor/broker/internal/coordinator/txncoord/txn"
	"gregor/broker/internal/core/jobs"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/invariants"
	"gregor/internal/limits/backoff"
	"gregor/log"
	"gregor/log/producer"
)

const (
	// The delay before a failed marker is written again doubles from firstRetry to lastRetry.
	firstRetry = 10 * time.Millisecond
	lastRetry  = 200 * time.Millisecond
)

// delivery brings one marker to its partition, wherever that is led, and tries until the marker is committed or the
// shard is unloaded. Each marker is retried by itself, so that consumers of a healthy partition do not wait for the
// other partitions of the transaction. One attempt is in progress at a time.
type delivery struct {
	shard   *shard
	slot    *slot
	round   uint64
	at      txn.Partition
	marker  producer.Marker // without the coordinator epoch, which may grow between attempts
	backoff backoff.Backoff
	job     *jobs.Job // nil until an attempt fails, which keeps the supervisor out of ordinary commits
}

func markerSpec() jobs.Spec {
	return jobs.Spec{
		Symptom: "transaction markers cannot be written, so read_committed consumers wait",
		Fix:     jobs.FixPartitions,
		Command: jobs.ListBrokers(),
		Quiet:   time.Second,
	}
}

// writeMarkers starts to write the markers of a transaction. The slot is locked.
func (p *shard) writeMarkers(s *slot, m *txn.Markers) {
	marker := producer.Marker{ProducerID: m.Producer.ID, Epoch: m.Producer.Epoch, Commit: m.Commit, Version: m.Version}
	marker = withoutOverflow(marker)
	for _, at := range m.Partitions {
		d := &delivery{shard: p, slot: s, round: m.Round, at: at, marker: marker}
		p.apply(s, d.attempt(s.Machine(), p.Now()))
	}
}

// attempt is the event that appends the marker or queues it for the partition's leader.
func (d *delivery) attempt(t *txn.Txn, now txn.Instant) txn.Effects {
	c, marker := d.shard.c, d.marker
	var err error
	if marker.CoordinatorEpoch, err = d.shard.Epoch(); err != nil {
		return txn.Effects{} // the next coordinator writes it
	}
	if invariants.Enabled {
		d.checkDecision(t)
	}
	switch part := c.partitionAt(d.at); {
	case part == nil:
		c.sendMarker(unknownLeader, remoteMarker{d, marker})
	case isLedElsewhere(part):
		c.sendMarker(part.Leadership().Leader, remoteMarker{d, marker})
	default:
		ended, err := c.appendMarker(part, marker, markerOrigin{answers: true}, d)
		d.noteEnded(ended)
		if err != nil && d.conclude(err) {
			return d.marked(t, now)
		}
	}
	return txn.Effects{}
}

func isLedElsewhere(p *replica.Partition) bool {
	l := p.Leadership()
	return !l.IsLeader && l.Leader >= 0
}

// marked is the event that tells the transaction of the marker.
func (d *delivery) marked(t *txn.Txn, now txn.Instant) txn.Effects {
	if !d.mayEnd() {
		return txn.Effects{}
	}
	return t.Marked(now, d.round, d.at, nil)
}

// Stored implements coordinator.Waiter.
func (d *delivery) Stored(_ uint64, err *kerr.Error) {
	if err == nil {
		d.end(nil)
	} else {
		d.end(err)
	}
}

// end takes the outcome of an attempt. The slot is not locked.
func (d *delivery) end(err error) {
	if d.conclude(err) {
		d.slot.Event(d.marked)
	}
}

// conclude reports whether the marker is committed or not needed. Otherwise it schedules the next attempt.
func (d *delivery) conclude(err error) (done bool) {
	defer func() {
		if done && d.job != nil {
			d.job.Report(nil)
		}
	}()
	c := d.shard.c
	switch code := kafkaerr.Of(err); {
	case code == nil, code == kerr.UnsupportedForMessageFormat: // old message formats have no transactions
		return true
	case code == kerr.TransactionCoordinatorFenced && d.shard.Partition.Leadership().Replicated():
		// The later coordinator's marker may not be committed yet. That coordinator is either this broker, under an
		// epoch that the next attempt has, or another one, and then this shard is about to be unloaded.
	case code == kerr.InvalidProducerEpoch, code == kerr.TransactionCoordinatorFenced:
		// The partition has seen a later epoch, so the transaction already has its marker there.
		c.config.Logger.With(d.subject()...).Info("marker of an older epoch is not needed any more", "error", err)
		return true
	}
	if d.job == nil {
		d.job = c.config.Jobs.Job(markerSpec(), d.subject()...)
		d.job.Moot = d.shard.Resigned
	}
	d.job.Report(err)
	c.After(d.backoff.Next(firstRetry, lastRetry), d.retry)
	return false
}

// retry makes the next attempt. The slot is not locked.
func (d *delivery) retry() { d.slot.Event(d.attempt) }

func (d *delivery) subject() []any {
	return []any{"transactional.id", d.slot.Key, "topic", d.at.Topic, "partition", d.at.Number}
}

// markerOrigin is what the sender of a marker says of it.
type markerOrigin struct {
	// only is nil unless the marker is for one hanging transaction. It reports whether the producer's state is still
	// that of this transaction.
	only func(log.ProducerInfo) bool
	// answers is set for a coordinator that answers askVerdicts. Those of Apache Kafka do not, and cannot be told from
	// its tool, which must be able to end a hanging transaction.
	answers bool
}

// retryError returns the error for a marker that waits for a verdict.
func (o markerOrigin) retryError() error {
	code := kerr.ConcurrentTransactions
	if !o.answers {
		code = kerr.NotEnoughReplicas // one of the few after which Apache Kafka's coordinators retry
	}
	return fmt.Errorf("an earlier transaction may have lost its marker: %w", code)
}

// appendMarker ends a producer's transaction in a local partition. If it succeeds, w is told when the marker is
// committed, which is also when read_committed consumers see it. Below transaction version 2, it returns the records
// that the marker has ended.
func (c *Coordinator) appendMarker(
	p *replica.Partition, m producer.Marker, from markerOrigin, w coordinator.Waiter,
) (ended openRecords, err error) {
	if err := p.CheckLeader(); err != nil {
		return ended, err
	}
	if m.ProducerID < 0 || m.Epoch < 0 {
		return ended, kerr.InvalidProducerEpoch
	}
	if err := p.Topic.CheckNotMirror(kerr.PolicyViolation); err != nil && from.only != nil {
		return ended, err
	}
	if err := p.CheckMinISR(); err != nil {
		return ended, err
	}
	err = p.Verifications.WriteMarker(m.ProducerID, func() error {
		action := writeMarker
		if from.only == nil {
			action = c.recovery.checkMarker(p, m, from.answers)
		} else if state, ok := p.Log.Producer(m.ProducerID); !ok || !from.only(state) {
			return kerr.InvalidTxnState
		}
		if action == retryMarker {
			return from.retryError()
		}
		if p.Topic.Name == replica.OffsetsTopic {
			return c.offsets.AppendMarker(p, m, w)
		}
		if action == omitMarker || p.IsConfirmedMirror() {
			// The transaction has added the partition, but could not write to it. A marker would end the records of
			// another one, or shift the offsets of the mirror.
			c.Track(p, w, log.Appended{LastOffset: -1})
			return nil
		}
		open, ok := p.Log.Producer(m.ProducerID)
		appended, err := p.Log.AppendMarker(m, p.LeaderEpoch())
		if err != nil {
			return err
		}
		if ok && m.Version < 2 {
			ended = openRecordsOf(p, open)
		}
		if from.only != nil {
			c.recovery.askSoon() // so that a Doubt ends at once
		}
		c.Track(p, w, appended)
		return nil
	})
	c.config.DiskAlarm.NoteAppend(err)
	return ended, err
}
