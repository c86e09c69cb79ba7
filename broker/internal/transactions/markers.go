package transactions

import (
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/coordinator"
	"gregor/broker/internal/kafkaerr"
	"gregor/broker/internal/replica"
	"gregor/broker/txn"
	"gregor/log/producer"
)

// markerWaiter reports the outcome of one marker to its transaction.
type markerWaiter struct {
	slot  *slot
	round uint64
	at    txn.Partition
}

// Stored implements coordinator.Waiter.
func (m *markerWaiter) Stored(_ uint64, err *kerr.Error) {
	m.slot.Event(func(t *txn.Txn, at txn.Instant) txn.Effects { return t.Marked(at, m.round, m.at, err) })
}

// writeMarkers starts to write the markers of a transaction. The slot is locked.
func (p *shard) writeMarkers(s *slot, m *txn.Markers) {
	for _, at := range m.Partitions {
		if inFlight, err := p.startMarker(m, &markerWaiter{s, m.Round, at}); !inFlight {
			p.apply(s, s.Machine().Marked(p.Now(), m.Round, at, kafkaerr.Of(err)))
		}
	}
}

// startMarker appends one marker or queues it for the partition's leader. If it is in flight, w gets the outcome later.
// Otherwise it has failed with err, or is not needed.
func (p *shard) startMarker(m *txn.Markers, w *markerWaiter) (inFlight bool, err error) {
	c := p.c
	marker := producer.Marker{ProducerID: m.Producer.ID, Epoch: m.Producer.Epoch, Commit: m.Commit, Version: m.Version}
	if marker.CoordinatorEpoch, err = p.Epoch(); err != nil {
		return false, err
	}
	part := c.partitionAt(w.at)
	if part == nil {
		c.sendMarker(unknownLeader, remoteMarker{w, marker})
		return true, nil
	}
	if l := part.Leadership(); !l.IsLeader && l.Leader != replica.NoLeader {
		c.sendMarker(l.Leader, remoteMarker{w, marker})
		return true, nil
	}
	switch err := c.appendMarker(part, marker, w); {
	case err == nil:
		return true, nil
	case errors.Is(err, producer.ErrFenced), errors.Is(err, producer.ErrCoordinatorFenced):
		c.logFencedMarker(w, "error", err)
		return false, nil
	default:
		c.logFailedMarker(w, "error", err)
		return false, err
	}
}

// appendMarker ends a producer's transaction in a local partition. If it succeeds, w is told when the marker is
// durable, which is also when read_committed consumers see it.
func (c *Coordinator) appendMarker(p *replica.Partition, m producer.Marker, w coordinator.Waiter) error {
	if err := p.CheckLeader(); err != nil {
		return err
	}
	if m.ProducerID < 0 || m.Epoch < 0 {
		return kerr.InvalidProducerEpoch
	}
	err := p.Verifications.WriteMarker(m.ProducerID, func() error {
		if p.Topic.Name == replica.OffsetsTopic {
			return c.offsets.AppendMarker(p, m, w)
		}
		appended, err := p.Log.AppendMarker(m, p.LeaderEpoch())
		if err == nil {
			c.Track(p, w, appended.LastOffset)
		}
		return err
	})
	c.config.DiskAlarm.NoteAppend(err)
	return err
}

// logFencedMarker notes that the partition has seen a later epoch, so the transaction already has its marker there.
func (c *Coordinator) logFencedMarker(w *markerWaiter, attrs ...any) {
	c.config.Logger.Info("marker of an older epoch is not needed any more", w.logAttrs(attrs)...)
}

func (c *Coordinator) logFailedMarker(w *markerWaiter, attrs ...any) {
	if c.warnings.Allow() {
		c.config.Logger.Warn("transaction marker could not be written and is tried again", w.logAttrs(attrs)...)
	}
}

func (m *markerWaiter) logAttrs(more []any) []any {
	return append([]any{"transactional.id", m.slot.Key, "topic", m.at.Topic, "partition", m.at.Number}, more...)
}
