package broker

import (
	"gregor/broker/controller"
	"gregor/broker/internal/replica"
)

// leadershipOf is what the tree says of a partition.
func (b *Broker) leadershipOf(p *controller.Partition) *replica.Leadership {
	return &replica.Leadership{Leader: p.Leader, Epoch: p.LeaderEpoch, Replicas: p.Replicas, ISR: p.ISR, IsLeader: p.Leader == b.nodeID, AppliedEpoch: epochNone}
}

// setLeadership makes l the partition's, and tells those who stand on it. Needs admin.
func (b *Broker) setLeadership(p *replica.Partition, l *replica.Leadership) {
	if before := p.LeadershipPointer.Swap(l); before.IsLeader == l.IsLeader {
		return
	}
	if p.Log != nil && !l.IsLeader {
		p.Log.WakeAll() // whoever waits for records looks again
	}
	b.groups.leadershipChanged(p)
	b.txns.leadershipChanged(p)
}
