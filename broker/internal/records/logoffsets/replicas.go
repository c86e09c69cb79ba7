package logoffsets

import "gregor/broker/internal/replication/replica"

// Replica ids that are not brokers.
const (
	consumerID = -1
	debuggerID = -2 // a tool that compares replicas
)

// findLeader returns a partition that this broker leads under the given epoch, or under any for -1. As in Kafka, one of
// several replicas compares the epochs first, so that the client learns which of the two is behind.
func findLeader(t *replica.Topic, number, epoch int32) (*replica.Partition, error) {
	if p := replicated(t, number); p != nil {
		if err := p.CheckEpoch(epoch); err != nil {
			return nil, err
		}
	}
	return replica.Leader(t, number, epoch)
}

// findReplica is like findLeader, but also returns a partition that this broker follows.
func findReplica(t *replica.Topic, number, epoch int32) (*replica.Partition, error) {
	if p := replicated(t, number); p != nil && p.Leadership().Follower != nil {
		return p, p.CheckEpoch(epoch)
	}
	return findLeader(t, number, epoch)
}

// replicated returns a partition if this broker has one of its several replicas, and else nil. t may be nil.
func replicated(t *replica.Topic, number int32) *replica.Partition {
	if t == nil {
		return nil
	}
	if p := t.Partition(number); p != nil && p.Log != nil && p.Leadership().Replicated() {
		return p
	}
	return nil
}
