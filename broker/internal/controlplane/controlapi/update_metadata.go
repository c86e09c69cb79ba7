package controlapi

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/meta"
)

// UpdateMetadata (key 6), versions 0 to 8, names the live brokers, the leaders and the controller. As in Apache Kafka
// 3.9:
//
//   - The live brokers replace those known before. v0 has one address for each; before v3 a listener is named after its
//     protocol.
//   - Partitions that are not named do not change. Leader -2 means that the topic is being deleted, and hides it from
//     clients.
//   - Only LeaderAndIsr makes this broker a leader. This request can end that, with a newer leader epoch.

func (h *handler) handleUpdateMetadata(
	ctx context.Context, req api.Request, r *kmsg.UpdateMetadataRequest,
) (kmsg.Response, error) {
	resp := kmsg.NewPtrUpdateMetadataResponse()
	if err := req.Check(api.ClusterAction, api.Cluster()); err != nil {
		resp.ErrorCode = kafkaerr.Code(err)
		return resp, nil
	}
	if err := h.fence.checkRegistration(ctx, h.nodeID, r.BrokerEpoch); err != nil {
		return nil, err
	}
	changed, deleted := h.partitionsOf(r)
	names := slices.Collect(maps.Keys(deleted))
	for i := range changed {
		names = append(names, changed[i].Name)
	}
	defer h.replicas.Locks().Lock(names...)()
	if err := h.admit("UpdateMetadata", r.ControllerID, r.ControllerEpoch, r.BrokerEpoch); err != nil {
		resp.ErrorCode = kafkaerr.Code(err)
		return resp, nil
	}
	h.fence.Publish(r.ControllerEpoch, h.snapshotOf(r))
	failed, err := h.replicas.Apply(ctx, changed)
	if err != nil {
		return nil, err
	}
	for at, err := range failed {
		h.logger.Error("clients cannot be told of a partition", "topic", at.Topic, "partition", at.Partition, "error", err)
	}
	for name, partitions := range deleted {
		h.replicas.MarkDeleting(name, partitions)
	}
	h.fence.SetInformed() // a controller's first request to a registration has all topics
	return resp, nil
}

// snapshotOf returns the brokers and the controller of a request.
func (h *handler) snapshotOf(r *kmsg.UpdateMetadataRequest) *cluster.Snapshot {
	v := &cluster.Snapshot{Self: h.nodeID, Controller: max(r.ControllerID, replica.NoLeader)}
	if r.IsKRaftController {
		v.Controller = replica.NoLeader // no broker that clients could ask
	}
	for i := range r.LiveBrokers {
		in := &r.LiveBrokers[i]
		p := cluster.Broker{ID: in.ID}
		if in.Rack != nil {
			p.Node.Rack = *in.Rack
		}
		if r.Version == 0 {
			p.Node.Endpoints = []meta.Endpoint{{Listener: "PLAINTEXT", Protocol: "PLAINTEXT", Host: in.Host, Port: in.Port}}
		}
		for j := range in.Endpoints {
			e := &in.Endpoints[j]
			protocol := protocolName(e.SecurityProtocol)
			to := meta.Endpoint{Listener: e.ListenerName, Protocol: protocol, Host: e.Host, Port: e.Port}
			if r.Version < 3 {
				to.Listener = to.Protocol
			}
			p.Node.Endpoints = append(p.Node.Endpoints, to)
		}
		v.Brokers = append(v.Brokers, p)
	}
	slices.SortFunc(v.Brokers, func(a, b cluster.Broker) int { return cmp.Compare(a.ID, b.ID) })
	return v
}

// protocolName is the name of one of Kafka's security protocols.
func protocolName(id int16) string {
	names := []string{"PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"}
	if id < 0 || int(id) >= len(names) {
		return ""
	}
	return names[id]
}

// leaderDeleting is the leader of a partition whose topic is being deleted.
const leaderDeleting = -2

// partitionsOf splits the partitions of a request into updates and, by topic, those that are being deleted.
func (h *handler) partitionsOf(r *kmsg.UpdateMetadataRequest) (changed []replica.Update, deleted map[string][]int32) {
	deleted = make(map[string][]int32)
	var all updates
	add := func(name string, id [16]byte, s *kmsg.UpdateMetadataRequestTopicPartition) {
		switch {
		case controller.CheckName(name) != nil || s.Partition < 0 || s.Partition >= maxPartition:
			if h.rejections.Allow() {
				h.logger.Error("controller names a partition that cannot be", "topic", name, "partition", s.Partition)
			}
			return
		case s.Leader == leaderDeleting:
			deleted[name] = append(deleted[name], s.Partition)
			return
		}
		all.add(name, id, s.Partition, replica.PartitionUpdate{
			Partition: controller.Partition{
				Leader: s.Leader, LeaderEpoch: s.LeaderEpoch, Version: s.ZKVersion, Replicas: s.Replicas, ISR: s.ISR,
			},
			Offline: s.OfflineReplicas,
		})
	}
	for i := range r.PartitionStates {
		add(r.PartitionStates[i].Topic, [16]byte{}, &r.PartitionStates[i])
	}
	for i := range r.TopicStates {
		t := &r.TopicStates[i]
		for j := range t.PartitionStates {
			add(t.Topic, t.TopicID, &t.PartitionStates[j])
		}
	}
	return all.list, deleted
}
