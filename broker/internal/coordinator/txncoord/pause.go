package txncoord

import (
	"maps"
	"slices"
	"time"

	"gregor/broker/internal/coordinator/txncoord/txn"
	"gregor/internal/invariants"
)

// Paused is the state of a coordinator while its barrier is closed. No commit begins or ends, so every transaction has
// either all its commit markers, or none, or is in Committing.
type Paused struct {
	// Epochs has the leader epochs of the partitions of __transaction_state that Committing covers.
	Epochs map[int32]int32 `json:"epochs,omitempty"`
	// Committing are the producers whose commit markers are being written. They cannot begin another transaction.
	Committing []int64 `json:"committing,omitempty"`
}

// Pause closes the barrier. For limit and resume, see coordinator.Barrier.Close.
func (c *Coordinator) Pause(limit time.Duration) (paused Paused, resume func() bool) {
	return c.pause(c.config.Barrier.Close, limit)
}

// TryPause is Pause, except that it leaves another pause alone. resume is nil then.
func (c *Coordinator) TryPause(limit time.Duration) (paused Paused, resume func() bool) {
	return c.pause(c.config.Barrier.TryClose, limit)
}

func (c *Coordinator) pause(
	closeBarrier func(time.Duration, func()) func() bool, limit time.Duration,
) (paused Paused, resume func() bool) {
	// A shard that is loaded later holds back commits whose markers its predecessor has partly written.
	var loaded []*shard
	paused.Epochs = map[int32]int32{}
	for _, p := range c.Shards() {
		if epoch, err := p.Epoch(); err == nil && p.Err() == nil {
			paused.Epochs[p.Partition.Index] = epoch
			loaded = append(loaded, p)
		}
	}
	resume = closeBarrier(limit, func() {
		for _, p := range loaded {
			paused.Committing = slices.AppendSeq(paused.Committing, maps.Keys(p.committing))
		}
	})
	return paused, resume
}

// beginCommits returns the effects that may be carried out now. The response to a commit waits with its markers, since
// the client may act on it. The slot is locked.
func (p *shard) beginCommits(s *slot, e txn.Effects) txn.Effects {
	barrier := p.c.config.Barrier
	if barrier == nil || !slices.ContainsFunc(e.Markers, func(m txn.Markers) bool { return m.Commit }) {
		return e
	}
	held := txn.Effects{Replies: e.Replies, Markers: e.Markers}
	count := func() {
		for _, m := range held.Markers {
			if m.Commit {
				p.committing[m.Producer.ID] += len(m.Partitions)
			}
		}
	}
	resume := func() {
		if s.Event(func(*txn.Txn, txn.Instant) txn.Effects { return held }) {
			return
		}
		for _, r := range held.Replies { // the decision is durable, and the next coordinator writes the markers
			r.To.(receiver).receive(r)
		}
	}
	if barrier.Pass(count, resume) {
		return e
	}
	return txn.Effects{Writes: e.Writes}
}

// mayEnd reports whether the transaction may learn now that the marker is written. If not, it does later.
func (d *delivery) mayEnd() bool {
	barrier := d.shard.c.config.Barrier
	if barrier == nil || !d.marker.Commit {
		return true
	}
	count := func() {
		if invariants.Enabled {
			d.checkCommitting()
		}
		committing, id := d.shard.committing, d.marker.ProducerID
		committing[id]--
		if committing[id] == 0 {
			delete(committing, id)
		}
	}
	return barrier.Pass(count, func() { d.slot.Event(d.marked) })
}
