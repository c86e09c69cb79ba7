package broker

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/api"
	"gregor/broker/internal/kafkaerr"
	"gregor/broker/internal/replica"
	"gregor/broker/peers"
	"gregor/log/logdir"
)

// StopReplica (key 5), versions 0 to 4: the controller takes replicas from this broker. As in Apache Kafka 3.9:
//
//   - From version 3 on with the leader epoch that it is decided under: an older one than the last order's is FENCED_LEADER_EPOCH; -2 says that the topic is
//     being deleted, -1 that there is none, and both are always obeyed.
//   - With deletion the log is closed and its directory renamed, durably before the answer, also when the catalog does not have the partition. Without it the
//     broker only stops leading.
//   - A replica that is not there is gone already; one in a directory that cannot be used is KAFKA_STORAGE_ERROR.

func (b *Broker) handleStopReplica(_ context.Context, _ api.Request, body kmsg.Request) kmsg.Response {
	r, ok := body.(*kmsg.StopReplicaRequest)
	if !ok {
		r = &body.(*peers.StopReplicaRequest).StopReplicaRequest // version 4
	}
	resp := kmsg.NewPtrStopReplicaResponse()
	stops := stopsOf(r)
	b.admin.Lock()
	defer b.admin.Unlock()
	errs := make([]error, len(stops))
	if err := b.obey(order{r.ControllerEpoch, r.BrokerEpoch}); err != nil {
		b.refused("StopReplica", r.ControllerID, err)
		resp.ErrorCode = kafkaerr.Code(err)
		for i := range errs {
			errs[i] = err
		}
	} else {
		errs = b.replicas.StopReplicas(stops)
	}
	for i := range stops {
		p := kmsg.NewStopReplicaResponsePartition()
		p.Topic, p.Partition, p.ErrorCode = stops[i].Topic, stops[i].Partition, kafkaerr.Code(errs[i])
		resp.Partitions = append(resp.Partitions, p)
	}
	return resp
}

// Leader epochs that every StopReplica may have.
const (
	epochNone     = -1
	epochDeleting = -2
)

// stopsOf is what a request of any version asks for.
func stopsOf(r *kmsg.StopReplicaRequest) (all []replica.Stop) {
	for i := range r.Topics {
		t := &r.Topics[i]
		add := func(n, epoch int32, remove bool) {
			all = append(all, replica.Stop{TopicPartition: logdir.TopicPartition{Topic: t.Topic, Partition: n}, Epoch: epoch, Delete: remove})
		}
		switch {
		case r.Version >= 3:
			for _, s := range t.PartitionStates {
				add(s.Partition, s.LeaderEpoch, s.Delete)
			}
		case r.Version >= 1:
			for _, n := range t.Partitions {
				add(n, epochNone, r.DeletePartitions)
			}
		default:
			add(t.Partition, epochNone, r.DeletePartitions)
		}
	}
	return all
}
