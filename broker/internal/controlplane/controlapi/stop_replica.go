package controlapi

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/core/peers"
	"gregor/broker/internal/replication/replica"
	"gregor/log/logdir"
)

// StopReplica (key 5), versions 0 to 4, takes replicas from this broker. As in Apache Kafka 3.9:
//
//   - From v3 on it has a leader epoch. One below that of the last LeaderAndIsr is FENCED_LEADER_EPOCH, except for -2
//     (the topic is being deleted) and -1 (no epoch).
//   - With deletion, the log is closed and its directory durably renamed before the response, even if the catalog does
//     not have the partition. Without it, the broker only stops leading or following.
//   - A missing replica is not an error. One in an offline directory is KAFKA_STORAGE_ERROR.

func (h *handler) handleStopReplica(ctx context.Context, req api.Request, body kmsg.Request) (kmsg.Response, error) {
	r, ok := body.(*kmsg.StopReplicaRequest)
	if !ok {
		r = &body.(*peers.StopReplicaRequest).StopReplicaRequest // version 4
	}
	stops := stopsOf(r)
	if err := req.Check(api.ClusterAction, api.Cluster()); err != nil {
		return rejectStopReplica(stops, err), nil
	}
	if err := h.fence.checkRegistration(ctx, h.nodeID, r.BrokerEpoch); err != nil {
		return nil, err
	}
	names := make([]string, len(stops))
	for i := range stops {
		names[i] = stops[i].Topic
	}
	defer h.replicas.Locks().Lock(names...)()
	if err := h.admit("StopReplica", r.ControllerID, r.ControllerEpoch, r.BrokerEpoch); err != nil {
		return rejectStopReplica(stops, err), nil
	}
	return stopReplicaResponse(stops, h.replicas.StopReplicas(stops)), nil
}

// rejectStopReplica returns err for a request and for each of its partitions.
func rejectStopReplica(stops []replica.Stop, err error) kmsg.Response {
	resp := stopReplicaResponse(stops, slices.Repeat([]error{err}, len(stops)))
	resp.ErrorCode = kafkaerr.Code(err)
	return resp
}

func stopReplicaResponse(stops []replica.Stop, errs []error) *kmsg.StopReplicaResponse {
	resp := kmsg.NewPtrStopReplicaResponse()
	for i := range stops {
		p := kmsg.NewStopReplicaResponsePartition()
		p.Topic, p.Partition, p.ErrorCode = stops[i].Topic, stops[i].Partition, kafkaerr.Code(errs[i])
		resp.Partitions = append(resp.Partitions, p)
	}
	return resp
}

// stopsOf returns the replicas of a request of any version.
func stopsOf(r *kmsg.StopReplicaRequest) (all []replica.Stop) {
	for i := range r.Topics {
		t := &r.Topics[i]
		add := func(n, epoch int32, remove bool) {
			tp := logdir.TopicPartition{Topic: t.Topic, Partition: n}
			all = append(all, replica.Stop{TopicPartition: tp, Epoch: epoch, Delete: remove})
		}
		switch {
		case r.Version >= 3:
			for _, s := range t.PartitionStates {
				add(s.Partition, s.LeaderEpoch, s.Delete)
			}
		case r.Version >= 1:
			for _, n := range t.Partitions {
				add(n, replica.NoEpoch, r.DeletePartitions)
			}
		default:
			add(t.Partition, replica.NoEpoch, r.DeletePartitions)
		}
	}
	return all
}
