package replica

// UnderReplicated reports whether this broker leads the partition and a replica is out of sync. As in Kafka, a replica
// that a reassignment is still adding is not missed.
func (p *Partition) UnderReplicated() bool {
	l := p.Leadership()
	return l.IsLeader && l.Replicated() && len(l.ISR) < len(l.Replicas)-len(l.Adding)
}

// UnderMinISR reports whether this broker leads the partition with fewer in-sync replicas than min.insync.replicas.
func (p *Partition) UnderMinISR() bool {
	l := p.Leadership()
	return l.IsLeader && l.Replicated() && len(l.ISR) < p.MinISR()
}

// LogBytes returns the size of the replicas that this broker has of some topics.
func LogBytes(topics []*Topic) (total int64) {
	for _, t := range topics {
		for _, p := range t.Partitions() {
			if p.Log != nil {
				total += p.Log.Size()
			}
		}
	}
	return total
}
