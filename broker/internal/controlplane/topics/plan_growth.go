package topics

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/kafkaerr"
)

func checkCount(name string, have int, count int32, assignment [][]int32) error {
	added := int(count) - have
	switch {
	case added == 0:
		return kafkaerr.New(kerr.InvalidPartitions, "Topic already has %d partition(s).", have)
	case added < 0:
		return kafkaerr.New(kerr.InvalidPartitions, "The topic %s currently has %d partition(s); %d would not be an increase.", name, have, count)
	case added > maxPartitionsPerRequest:
		return kafkaerr.New(kerr.PolicyViolation, "Excessively large number of additional partitions per request.")
	case assignment != nil && len(assignment) != added:
		return kafkaerr.New(kerr.InvalidReplicaAssignment, "Attempted to add %d additional partition(s), but only %d assignment(s) were specified.", added, len(assignment))
	}
	return nil
}

// grow adds partitions with as many replicas as partition 0 has.
func grow(cl *planInput, t *controller.Topic, added int, assignment [][]int32) error {
	first := len(t.Partitions)
	replication := 1
	if first > 0 {
		replication = max(1, len(t.Partitions[0].Replicas)-len(t.Partitions[0].Removing))
	}
	for _, replicas := range assignment {
		if err := cl.checkChosen(replicas, replication); err != nil {
			return err
		}
	}
	if len(assignment) == 0 {
		ring, err := cl.ring()
		if err != nil {
			return err
		}
		if n := len(ring.brokers) + len(cl.spares()); replication > n {
			return tooFewBrokers(replication, n, cl.withCordons("New partitions get as many replicas as the topic "+
				"has, so start more brokers."))
		}
		ring = ring.filled(cl.spares(), replication)
		start := 0
		if first > 0 {
			start = max(slices.Index(ring.brokers, t.Partitions[0].Replicas[0]), 0)
		}
		assignment = ring.assign(int32(first), int32(added), replication, start)
	}
	for _, replicas := range assignment {
		p := controller.Partition{Replicas: slices.Clone(replicas)}
		cl.lead(&p)
		t.Partitions = append(t.Partitions, p)
	}
	return nil
}
