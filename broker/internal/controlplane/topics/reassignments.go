package topics

import (
	"cmp"
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/internal/meta"
)

// AlterPartitionReassignments (key 45), versions 0 and 1, and ListPartitionReassignments (key 46), version 0.
// Only the controller serves them (KIP-455). A reassignment is stored before the response and goes on after it.

func (a *Admin) handleAlterReassignments(
	ctx context.Context, req api.Request, r *kmsg.AlterPartitionAssignmentsRequest,
) kmsg.Response {
	resp := kmsg.NewPtrAlterPartitionAssignmentsResponse()
	if err := req.Check(api.Alter, api.Cluster()); err != nil {
		resp.ErrorCode, resp.ErrorMessage = kafkaerr.Code(err), kafkaerr.Message(err)
		resp.Topics = reassignmentResults(r, func(int) error { return err })
		return resp
	}
	errs, err := a.reassign(ctx, r)
	if err != nil {
		resp.ErrorCode, resp.ErrorMessage = kafkaerr.Code(err), kafkaerr.Message(err)
		return resp
	}
	resp.AllowReplicationFactorChange = r.AllowReplicationFactorChange
	if len(r.Topics) == 0 {
		resp.ErrorMessage = new(string) // empty, not null, in Kafka's answer too
	}
	resp.Topics = reassignmentResults(r, func(n int) error { return errs[n] })
	return resp
}

// reassignmentResults lists the partitions of a request, the n-th of them with the error result(n).
func reassignmentResults(
	r *kmsg.AlterPartitionAssignmentsRequest, result func(n int) error,
) []kmsg.AlterPartitionAssignmentsResponseTopic {
	topics, n := make([]kmsg.AlterPartitionAssignmentsResponseTopic, 0, len(r.Topics)), 0
	for i := range r.Topics {
		in := &r.Topics[i]
		out := kmsg.NewAlterPartitionAssignmentsResponseTopic()
		out.Topic = in.Topic
		for j := range in.Partitions {
			err := result(n)
			n++
			p := kmsg.NewAlterPartitionAssignmentsResponseTopicPartition()
			p.Partition, p.ErrorCode, p.ErrorMessage = in.Partitions[j].Partition, kafkaerr.Code(err), kafkaerr.Message(err)
			out.Partitions = append(out.Partitions, p)
		}
		topics = append(topics, out)
	}
	return topics
}

// reassign returns the result of each partition of a request, in order, or an error for all.
func (a *Admin) reassign(ctx context.Context, r *kmsg.AlterPartitionAssignmentsRequest) ([]error, error) {
	if err := a.control.RequireActive(); err != nil {
		return nil, err
	}
	var wanted []meta.Reassignment
	for i := range r.Topics {
		for _, p := range r.Topics[i].Partitions {
			wanted = append(wanted, meta.Reassignment{Topic: r.Topics[i].Topic, Partition: p.Partition, Replicas: p.Replicas})
		}
	}
	if a.assigner != nil {
		ctx, cancel := withTimeout(ctx, r.TimeoutMillis)
		defer cancel()
		if err := a.checkTieredMoves(ctx, wanted); err != nil {
			return nil, err
		}
		return a.assigner.Reassign(ctx, wanted, r.Version >= 1 && !r.AllowReplicationFactorChange)
	}
	errs := make([]error, len(wanted))
	for i, w := range wanted {
		errs[i] = a.reassignAlone(w.Topic, w.Partition, w.Replicas)
	}
	return errs, nil
}

// reassignAlone responds for a broker without a cluster, which accepts only the replicas that a partition has already.
func (a *Admin) reassignAlone(name string, n int32, replicas []int32) error {
	t := a.catalog.ByName(name)
	if t == nil {
		return kafkaerr.New(kerr.UnknownTopicOrPartition, "Unable to find a topic named %s.", name)
	}
	p := t.Partition(n)
	if p == nil {
		return kafkaerr.New(kerr.UnknownTopicOrPartition, "Unable to find partition %s:%d.", name, n)
	}
	if replicas == nil {
		return kafkaerr.New(kerr.NoReassignmentInProgress, "")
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
			"Partition %s-%d stays on %v: moving partitions needs a cluster. Set zookeeper.connect.", name, n, have)
	}
	return nil
}

func (a *Admin) handleListReassignments(
	_ context.Context, req api.Request, r *kmsg.ListPartitionReassignmentsRequest,
) kmsg.Response {
	resp := kmsg.NewPtrListPartitionReassignmentsResponse()
	resp.Topics = []kmsg.ListPartitionReassignmentsResponseTopic{}
	var all []Reassignment
	err := cmp.Or(req.Check(api.Describe, api.Cluster()), a.control.RequireActive())
	if err == nil && a.assigner != nil {
		all, err = a.assigner.Reassignments()
	}
	resp.ErrorCode, resp.ErrorMessage = kafkaerr.Code(err), kafkaerr.Message(err)

	asked := map[meta.TopicPartition]bool{}
	for i := range r.Topics {
		for _, n := range r.Topics[i].Partitions {
			asked[meta.TopicPartition{Topic: r.Topics[i].Topic, Partition: n}] = true
		}
	}
	for _, moving := range all {
		if r.Topics != nil && !asked[meta.TopicPartition{Topic: moving.Topic, Partition: moving.Partition}] {
			continue
		}
		if n := len(resp.Topics); n == 0 || resp.Topics[n-1].Topic != moving.Topic {
			resp.Topics = append(resp.Topics, kmsg.ListPartitionReassignmentsResponseTopic{Topic: moving.Topic})
		}
		topic := &resp.Topics[len(resp.Topics)-1]
		topic.Partitions = append(topic.Partitions, kmsg.ListPartitionReassignmentsResponseTopicPartition{
			Partition: moving.Partition, Replicas: moving.Replicas,
			AddingReplicas: moving.Adding, RemovingReplicas: moving.Removing,
		})
	}
	return resp
}
