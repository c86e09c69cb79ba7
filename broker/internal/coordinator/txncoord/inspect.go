package txncoord

import (
	"math"
	"time"

	"gregor/broker/internal/coordinator/txncoord/txn"
)

// Snapshot is a transactional id at one moment.
type Snapshot struct {
	ID       string
	Producer txn.Producer
	State    txn.State
	Client   Client
	Now      time.Time
	// Started is zero unless a transaction is open or being ended.
	Started time.Time
	// AbortsAt is when the timeout aborts the transaction. It is zero if no timeout is running.
	AbortsAt   time.Time
	TwoPhase   bool
	Partitions []txn.Partition
}

// Inspect returns the transactional ids of this coordinator that match. searched lists the partitions of
// __transaction_state that it has seen completely: an id that hashes to another one may exist unseen. match is called
// with the id's slot locked.
func (c *Coordinator) Inspect(match func(*txn.Txn) bool) (found []Snapshot, searched []int32) {
	for _, p := range c.Shards() {
		if p.Err() != nil {
			continue
		}
		for _, s := range p.Slots() {
			s.Read(func(t *txn.Txn) {
				if t.State() != txn.Dead && match(t) {
					found = append(found, p.snapshot(t))
				}
			})
		}
		if !p.Resigned() {
			searched = append(searched, p.Partition.Index)
		}
	}
	return found, searched
}

func (p *shard) snapshot(t *txn.Txn) Snapshot {
	now := p.Now()
	s := Snapshot{
		ID: t.ID(), Producer: t.Producer(), State: t.State(),
		Client: p.clients.get(t.ID()), Now: time.UnixMilli(now.Wall),
	}
	if started, ok := t.RunsSince(); ok {
		s.Started = time.UnixMilli(started)
	}
	var deadline time.Duration
	if deadline, s.TwoPhase = t.Deadline(); deadline != math.MaxInt64 {
		s.AbortsAt = s.Now.Add(max(deadline-now.Timer, 0).Round(time.Millisecond))
	}
	for _, topic := range t.Describe().Topics {
		for _, n := range topic.Partitions {
			s.Partitions = append(s.Partitions, txn.Partition{Topic: topic.Topic, Number: n})
		}
	}
	return s
}
