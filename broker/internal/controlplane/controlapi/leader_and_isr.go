package controlapi

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/replication/replica"
	"gregor/log/logdir"
)

// LeaderAndIsr (key 4), versions 0 to 7, says which replicas this broker has and who leads them. As in Apache Kafka
// 3.9:
//
//   - A leader epoch that is not above that of the partition's last LeaderAndIsr is STALE_CONTROLLER_EPOCH, which the
//     controller only logs. The first request may repeat the epoch that the broker read at its start, and a follower
//     that was stopped resumes under the same epoch.
//   - A topic id other than the local replica's is INCONSISTENT_TOPIC_ID. Controllers before Kafka 2.8 send no ids.
//   - A missing log is created durably, unless the partition is not new and may be in an offline directory.
//   - A full request of a KRaft controller (v5) names all replicas. Other local replicas get a warning and are never
//     removed.

func (h *handler) handleLeaderAndISR(
	ctx context.Context, req api.Request, r *kmsg.LeaderAndISRRequest,
) (kmsg.Response, error) {
	topics := topicStates(r)
	if err := req.Check(api.ClusterAction, api.Cluster()); err != nil {
		return rejectLeaderAndISR(r.Version, topics, err), nil
	}
	if err := h.fence.checkRegistration(ctx, h.nodeID, r.BrokerEpoch); err != nil {
		return nil, err
	}
	names, named := make([]string, len(topics)), make([]replica.Update, len(topics))
	for i := range topics {
		names[i], named[i] = topics[i].Topic, replica.Update{Name: topics[i].Topic, ID: topics[i].TopicID}
	}
	defer h.replicas.Locks().Lock(names...)()
	if err := h.admit("LeaderAndIsr", r.ControllerID, r.ControllerEpoch, r.BrokerEpoch); err != nil {
		return rejectLeaderAndISR(r.Version, topics, err), nil
	}
	if err := h.replicas.RemoveReplaced(ctx, named); err != nil { // before their ids and epochs are compared
		return nil, err
	}
	failed := make(replica.Failures)
	accepted := updates{lead: true}
	for i := range topics {
		h.collect(&topics[i], &accepted, failed)
	}
	broken, err := h.replicas.Apply(ctx, accepted.list)
	if err != nil {
		return nil, err
	}
	maps.Copy(failed, broken)
	if r.Type == fullRequest {
		h.warnOfStrays(topics)
	}
	return leaderAndISRResponse(r.Version, topics, failed, 0), nil
}

// fullRequest is the type of a request that names all replicas of the broker (KIP-866).
const fullRequest = 2

// topicStates groups the partitions of a request by topic, as versions from 2 on do.
func topicStates(r *kmsg.LeaderAndISRRequest) []kmsg.LeaderAndISRRequestTopicState {
	if r.Version >= 2 {
		return r.TopicStates
	}
	var topics []kmsg.LeaderAndISRRequestTopicState
	index := make(map[string]int)
	for _, s := range r.PartitionStates {
		i, ok := index[s.Topic]
		if !ok {
			i = len(topics)
			index[s.Topic] = i
			t := kmsg.NewLeaderAndISRRequestTopicState()
			t.Topic = s.Topic
			topics = append(topics, t)
		}
		topics[i].PartitionStates = append(topics[i].PartitionStates, s)
	}
	return topics
}

// collect adds each partition of a topic to accepted or to failed.
func (h *handler) collect(in *kmsg.LeaderAndISRRequestTopicState, accepted *updates, failed replica.Failures) {
	t := h.replicas.Catalog().ByName(in.Topic)
	for j := range in.PartitionStates {
		s := &in.PartitionStates[j]
		if err := h.checkState(t, in, s); err != nil {
			failed[logdir.TopicPartition{Topic: in.Topic, Partition: s.Partition}] = err
			continue
		}
		accepted.add(in.Topic, in.TopicID, s.Partition, replica.PartitionUpdate{
			Partition: controller.Partition{
				Leader: s.Leader, LeaderEpoch: s.LeaderEpoch, Version: s.ZKVersion,
				Replicas: s.Replicas, ISR: s.ISR, Adding: s.AddingReplicas, Recovering: s.LeaderRecoveryState != 0,
			},
			Existed: !s.IsNew,
		})
	}
}

// checkState returns why a partition's new state is rejected. The topic t may be nil.
func (h *handler) checkState(
	t *replica.Topic, in *kmsg.LeaderAndISRRequestTopicState, s *kmsg.LeaderAndISRRequestTopicPartition,
) error {
	if err := controller.CheckName(in.Topic); err != nil {
		return err
	}
	if s.Partition < 0 || s.Partition >= maxPartition {
		return fmt.Errorf("partition %s-%d: the number is not between 0 and %d: %w",
			in.Topic, s.Partition, maxPartition, kerr.InvalidPartitions)
	}
	var p *replica.Partition
	if t != nil {
		p = t.Partition(s.Partition)
	}
	if p != nil {
		if err := h.checkKnown(p, in, s); err != nil {
			return err
		}
	}
	if !slices.Contains(s.Replicas, h.nodeID) {
		return fmt.Errorf("partition %s-%d has replicas %v, none on this broker: %w",
			in.Topic, s.Partition, s.Replicas, kerr.UnknownTopicOrPartition)
	}
	return nil
}

// checkKnown compares a new state with the partition in the catalog.
func (h *handler) checkKnown(
	p *replica.Partition, in *kmsg.LeaderAndISRRequestTopicState, s *kmsg.LeaderAndISRRequestTopicPartition,
) error {
	if p.Log != nil && p.Log.Err() != nil {
		return p.Log.Err() // KAFKA_STORAGE_ERROR
	}
	sameTopic := replica.SameID(in.TopicID, p.Topic.ID)
	if p.Log != nil && !sameTopic {
		return p.Topic.CheckID(in.TopicID)
	}
	if l := p.Leadership(); sameTopic && s.LeaderEpoch <= l.AppliedEpoch {
		applied := l.AppliedEpoch
		if s.LeaderEpoch == l.Epoch && !l.Active() && s.Leader != h.nodeID && s.Leader != replica.NoLeader {
			return nil
		}
		if s.LeaderEpoch == applied && h.replicas.RecordTopicID(p, in.TopicID) {
			return nil // the controller has been upgraded to one with ids; Metadata shows the id after a restart
		}
		return fmt.Errorf("partition %s-%d: leader epoch %d is not above %d: %w",
			in.Topic, s.Partition, s.LeaderEpoch, applied, kerr.StaleControllerEpoch)
	}
	return nil
}

// warnOfStrays logs local replicas that a full request does not name.
func (h *handler) warnOfStrays(topics []kmsg.LeaderAndISRRequestTopicState) {
	named := make(map[logdir.TopicPartition]bool)
	for i := range topics {
		for j := range topics[i].PartitionStates {
			named[logdir.TopicPartition{Topic: topics[i].Topic, Partition: topics[i].PartitionStates[j].Partition}] = true
		}
	}
	strays := h.replicas.StrayLogs(func(tp logdir.TopicPartition) bool { return named[tp] })
	if len(strays) > 0 && h.strays.Allow() {
		h.logger.Warn("replicas here that the controller does not know; they stay on the disk",
			"partitions", len(strays), "first", strays[0].String())
	}
}

func partitionCode(err error) int16 {
	if errors.Is(err, replica.ErrOtherTopic) {
		return kerr.InconsistentTopicID.Code
	}
	return kafkaerr.Code(err)
}

// rejectLeaderAndISR returns err for a request and for each of its partitions.
func rejectLeaderAndISR(version int16, topics []kmsg.LeaderAndISRRequestTopicState, err error) kmsg.Response {
	all := make(replica.Failures)
	for i := range topics {
		for _, s := range topics[i].PartitionStates {
			all[logdir.TopicPartition{Topic: topics[i].Topic, Partition: s.Partition}] = err
		}
	}
	return leaderAndISRResponse(version, topics, all, kafkaerr.Code(err))
}

// leaderAndISRResponse returns a result for every partition of a request.
func leaderAndISRResponse(
	version int16, topics []kmsg.LeaderAndISRRequestTopicState, failed replica.Failures, whole int16,
) kmsg.Response {
	resp := kmsg.NewPtrLeaderAndISRResponse()
	resp.ErrorCode = whole
	for i := range topics {
		t := kmsg.NewLeaderAndISRResponseTopic()
		t.TopicID = topics[i].TopicID
		for j := range topics[i].PartitionStates {
			p := kmsg.NewLeaderAndISRResponseTopicPartition()
			p.Topic, p.Partition = topics[i].Topic, topics[i].PartitionStates[j].Partition
			p.ErrorCode = partitionCode(failed[logdir.TopicPartition{Topic: p.Topic, Partition: p.Partition}])
			t.Partitions = append(t.Partitions, p)
		}
		if version < 5 {
			resp.Partitions = append(resp.Partitions, t.Partitions...)
		} else {
			resp.Topics = append(resp.Topics, t)
		}
	}
	return resp
}
