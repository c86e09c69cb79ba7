package topics

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/api"
	"gregor/broker/internal/kafkaerr"
)

// AlterPartitionReassignments (key 45), versions 0 and 1, and ListPartitionReassignments (key 46), version 0.
// Partitions do not move between brokers, so no reassignment is ever in progress.

func (a *Admin) handleAlterReassignments(
	_ context.Context, _ api.Request, r *kmsg.AlterPartitionAssignmentsRequest,
) kmsg.Response {
	resp := kmsg.NewPtrAlterPartitionAssignmentsResponse()
	if err := a.control.RequireActive(); err != nil {
		resp.ErrorCode, resp.ErrorMessage = kafkaerr.Code(err), kafkaerr.Message(err)
		return resp
	}
	resp.AllowReplicationFactorChange = r.AllowReplicationFactorChange
	if len(r.Topics) == 0 {
		resp.ErrorMessage = new(string) // empty, not null, in Kafka's answer too
	}
	resp.Topics = make([]kmsg.AlterPartitionAssignmentsResponseTopic, 0, len(r.Topics))
	for i := range r.Topics {
		in := &r.Topics[i]
		out := kmsg.NewAlterPartitionAssignmentsResponseTopic()
		out.Topic = in.Topic
		for j := range in.Partitions {
			err := a.Reassign(in.Topic, in.Partitions[j].Partition, in.Partitions[j].Replicas)
			p := kmsg.NewAlterPartitionAssignmentsResponseTopicPartition()
			p.Partition, p.ErrorCode = in.Partitions[j].Partition, kafkaerr.Code(err)
			if err != kerr.NoReassignmentInProgress { // which Kafka gives without a text
				p.ErrorMessage = kafkaerr.Message(err)
			}
			out.Partitions = append(out.Partitions, p)
		}
		resp.Topics = append(resp.Topics, out)
	}
	return resp
}

// Reassign accepts only the replicas that a partition has already. Nil replicas ask for a cancellation.
func (a *Admin) Reassign(name string, n int32, replicas []int32) error {
	t := a.catalog.ByName(name)
	if t == nil {
		return kafkaerr.New(kerr.UnknownTopicOrPartition, "Unable to find a topic named %s.", name)
	}
	p := t.Partition(n)
	if p == nil {
		return kafkaerr.New(kerr.UnknownTopicOrPartition, "Unable to find partition %s:%d.", name, n)
	}
	if replicas == nil {
		return kerr.NoReassignmentInProgress
	}
	if len(replicas) == 0 {
		return kafkaerr.New(kerr.InvalidReplicaAssignment,
			"The manual partition assignment includes an empty replica list.")
	}
	for i, id := range replicas {
		if !a.cluster.Snapshot().IsLive(id) {
			return kafkaerr.New(kerr.InvalidReplicaAssignment,
				"The manual partition assignment includes broker %d, but no such broker is registered.", id)
		}
		if slices.Contains(replicas[:i], id) {
			return kafkaerr.New(kerr.InvalidReplicaAssignment,
				"The manual partition assignment includes the broker %d more than once.", id)
		}
	}
	if have := p.Leadership().Replicas; !slices.Equal(have, replicas) {
		return kafkaerr.New(kerr.InvalidReplicaAssignment,
			"Partition %s-%d stays on %v: moving partitions between brokers is not built.", name, n, have)
	}
	return nil
}

func (a *Admin) handleListReassignments(
	context.Context, api.Request, *kmsg.ListPartitionReassignmentsRequest,
) kmsg.Response {
	resp := kmsg.NewPtrListPartitionReassignmentsResponse()
	resp.Topics = []kmsg.ListPartitionReassignmentsResponseTopic{}
	if err := a.control.RequireActive(); err != nil {
		resp.ErrorCode, resp.ErrorMessage = kafkaerr.Code(err), kafkaerr.Message(err)
	}
	return resp
}
