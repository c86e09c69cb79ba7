package replica

import "gregor/internal/invariants"

// assertRole follows each change of the leadership, behind invariants.Enabled. The caller holds mu.
func (p *Partition) assertRole(before, l *Leadership) {
	tracks := p.Log != nil && l.IsLeader && l.Replicated()
	staysLeader := tracks && before.IsLeader && before.Replicated() && before.Epoch == l.Epoch
	switch {
	case l.IsLeader && l.Follower != nil:
		invariants.Failf("partition %s both leads and follows: %+v", p.ID(), *l)
	case tracks != (p.followers != nil):
		invariants.Failf("partition %s: tracking followers is %t under %+v", p.ID(), p.followers != nil, *l)
	case staysLeader && l.PartitionEpoch < before.PartitionEpoch:
		invariants.Failf("partition %s: the partition epoch of the leader goes back from %d to %d",
			p.ID(), before.PartitionEpoch, l.PartitionEpoch)
	}
}
