package replica

import (
	"slices"

	"gregor/broker/internal/replication/isr"
)

// The stored state may list replicas outside the ISR as eligible to lead (KIP-966), which is true only while they have
// every committed record. The controller keeps that list by its own min.insync.replicas, which can differ from the
// leader's, and control requests do not carry it. So a leader commits nothing without a replica until it has seen that
// the stored state does not list it.

// Exclusion names replicas that must not be eligible under one state of a partition.
type Exclusion struct {
	LeaderEpoch, PartitionEpoch int32
	Replicas                    []int32
}

// PendingExclusion returns the replicas that the stored state is not yet known to exclude. The high watermark stands
// still while there are any.
func (p *Partition) PendingExclusion() Exclusion {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.followers == nil {
		return Exclusion{}
	}
	return p.pendingExclusion(p.MinISR())
}

// Excluded notes that the stored state does not list the replicas as eligible.
func (p *Partition) Excluded(e Exclusion) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.followers == nil {
		return
	}
	if e.LeaderEpoch == p.excluded.LeaderEpoch && e.PartitionEpoch == p.excluded.PartitionEpoch {
		e.Replicas = slices.Concat(e.Replicas, p.excluded.Replicas)
	}
	p.excluded = e
	p.evaluate(p.conditions())
}

// pendingExclusion needs mu. With enough replicas in sync, all others are about to lack committed records. With too
// few, only those do that have fetched below the high watermark.
func (p *Partition) pendingExclusion(minISR int) Exclusion {
	l := p.Leadership()
	e := Exclusion{LeaderEpoch: l.Epoch, PartitionEpoch: l.PartitionEpoch}
	current := p.excluded.LeaderEpoch == l.Epoch && p.excluded.PartitionEpoch == l.PartitionEpoch
	for _, id := range l.Replicas {
		if slices.Contains(l.ISR, id) || current && slices.Contains(p.excluded.Replicas, id) {
			continue
		}
		if len(l.ISR) >= minISR || p.fetchesBelowHighWatermark(id) {
			e.Replicas = append(e.Replicas, id)
		}
	}
	return e
}

func (p *Partition) fetchesBelowHighWatermark(id int32) bool {
	return slices.ContainsFunc(p.followers.Followers(), func(f isr.Follower) bool {
		return f.ID == id && f.End != isr.Unknown && f.End < p.Log.ReplicatedEnd()
	})
}

// limit returns the offset that the high watermark must not pass, and asks for a pending exclusion. The caller holds
// mu.
func (p *Partition) limit(c isr.Conditions) int64 {
	if exclude := p.manager.peers.Exclude; exclude != nil && p.pendingExclusion(c.MinISR).Replicas != nil {
		exclude(p)
		return 0
	}
	return p.followers.Limit(c)
}
