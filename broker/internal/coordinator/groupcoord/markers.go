package groupcoord

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/coordinator"
	"gregor/broker/internal/coordinator/groupcoord/group"
	"gregor/broker/internal/replication/replica"
	"gregor/log/producer"
)

// openTxns holds, by producer id, the groups of a shard that have offsets in an open transaction.
type openTxns map[int64]map[string]bool

func (t openTxns) add(producer int64, id string) {
	if t[producer] == nil {
		t[producer] = make(map[string]bool)
	}
	t[producer][id] = true
}

// errNotLoaded rejects a marker whose groups are not loaded, with a code that makes Kafka's coordinators retry.
var errNotLoaded = fmt.Errorf("groups of the partition are not there: %w", kerr.NotLeaderForPartition)

// AppendMarker implements txncoord.Offsets.
func (c *Coordinator) AppendMarker(part *replica.Partition, m producer.Marker, w coordinator.Waiter) error {
	p := c.ShardOf(part)
	if p == nil {
		return errNotLoaded
	}
	p.openMu.Lock()
	defer p.openMu.Unlock()
	if p.Err() != nil {
		return errNotLoaded
	}
	appended, err := part.Log.AppendMarker(m, part.LeaderEpoch())
	if err == nil {
		p.Track(&txnEnd{p, m.ProducerID, m.Commit, w}, 0, appended, nil)
	}
	return err
}

// txnEnd applies a committed marker to the groups of a shard, and then tells next.
type txnEnd struct {
	p        *shard
	producer int64
	commit   bool
	next     coordinator.Waiter
}

// Stored implements coordinator.Waiter.
func (e *txnEnd) Stored(_ uint64, err *kerr.Error) {
	if err == nil {
		e.p.openMu.Lock()
		ids := e.p.open[e.producer]
		delete(e.p.open, e.producer)
		e.p.openMu.Unlock()
		for id := range ids {
			if s := e.p.Slot(id); s != nil {
				s.Event(func(m *machine, at group.Instant) group.Effects {
					return m.EndTxn(at, e.producer, e.commit)
				})
			}
		}
	}
	e.next.Stored(0, err)
}
