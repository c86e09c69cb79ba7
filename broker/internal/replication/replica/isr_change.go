package replica

import (
	"slices"
	"sync/atomic"
	"time"

	"gregor/broker/internal/replication/isr"
	"gregor/log"
)

// Peers connects the leaders on this broker to the rest of the cluster. The functions are called with Partition.mu
// held, and must not block.
type Peers struct {
	Health func(broker int32) isr.Health
	// Paused is isr.Conditions.Paused.
	Paused func(since time.Time) time.Duration
	// Propose reports that a partition has a Proposal for the controller.
	Propose func(*Partition)
	// Exclude reports that a partition has a PendingExclusion. It is nil if the metadata has no eligible replicas.
	Exclude func(*Partition)
	// Check, which may be nil, asks for a call of CheckFollowers soon. It is not repeated before that call, and comes
	// with or without the lock.
	Check func(*Partition)
}

// Connect makes the broker replicate. It must be called before the broker joins its cluster.
func (m *Manager) Connect(peers Peers) { m.peers = &peers }

func (m *Manager) inCluster() bool { return m.peers != nil || m.settings().InCluster() }

// ISRChanges counts the followers that have left and joined the ISRs of partitions while this broker led them.
func (m *Manager) ISRChanges() (shrinks, expands int64) {
	return m.isrShrinks.Load(), m.isrExpands.Load()
}

// CheckFollowers applies what has changed without a fetch: the time, the health of brokers, or the configuration. It
// asks for the next check through Peers.Check, at once or, if the partition is idle, after its next change.
func (p *Partition) CheckFollowers() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.followers == nil {
		return
	}
	// The watch comes first, so that a change is either seen below or wakes it.
	p.check.due.Store(false)
	grown := p.Log.Watch(&p.check, p.Log.EndOffset()+1, log.ToLogEnd)
	c := p.conditions()
	p.applyRules(c)
	c.HighWatermark = p.Log.ReplicatedEnd()
	excluding := p.manager.peers.Exclude != nil && p.pendingExclusion(c.MinISR).Replicas != nil
	if grown || excluding || !p.followers.Settled(c) {
		p.check.Wake()
	}
}

// checkRequest asks for the next CheckFollowers of a partition.
type checkRequest struct {
	partition *Partition
	due       atomic.Bool // Peers.Check has been called since the last check
}

// Wake implements log.Waiter.
func (r *checkRequest) Wake() {
	if check := r.partition.manager.peers.Check; !r.due.Swap(true) && check != nil {
		check(r.partition)
	}
}

// Proposal returns the change of the ISR that waits for the controller's decision, or nil.
func (p *Partition) Proposal() *isr.Proposal {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.followers == nil {
		return nil
	}
	return p.followers.Pending()
}

// Withdraw ends a proposal that the controller has rejected for good.
func (p *Partition) Withdraw(proposal *isr.Proposal) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.followers != nil {
		p.followers.Rejected(proposal, time.Now())
		p.evaluate(p.conditions())
	}
}

// SetISR applies an ISR that is stored under the given epochs, if it is newer and this broker leads under that leader
// epoch. It needs no topic lock.
func (p *Partition) SetISR(leaderEpoch, partitionEpoch int32, members []int32) {
	p.mu.Lock()
	defer p.mu.Unlock()
	before := p.Leadership()
	if p.followers == nil || leaderEpoch != before.Epoch || partitionEpoch <= before.PartitionEpoch {
		return
	}
	l := *before
	l.PartitionEpoch, l.ISR = partitionEpoch, members
	p.takeRole(before, &l)
}

// isrChanged follows each new state of a replicated partition that this broker leads. The caller holds mu.
func (p *Partition) isrChanged(before, l *Leadership) {
	p.evaluate(p.conditions())
	if !before.IsLeader {
		return
	}
	left := countMissing(before.ISR, l.ISR)
	for _, o := range p.manager.observers {
		if left > 0 && o.ISRShrunk != nil {
			o.ISRShrunk(p)
		}
	}
	p.manager.isrShrinks.Add(left)
	p.manager.isrExpands.Add(countMissing(l.ISR, before.ISR))
}

// countMissing counts the ids that others lacks.
func countMissing(ids, others []int32) (n int64) {
	for _, id := range ids {
		if !slices.Contains(others, id) {
			n++
		}
	}
	return n
}
