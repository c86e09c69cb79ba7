package kafkatest

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/peers"
)

const controllerID = 7

// LeaderDeleting is the leader of a partition whose topic is being deleted.
const LeaderDeleting = -2

// Controller sends control requests to a broker.
type Controller struct {
	*Client
	Epoch       int32
	BrokerEpoch int64
}

// AsController returns a client that plays broker 7 as the controller of epoch 5.
func (c *Client) AsController() *Controller { return &Controller{c, 5, -1} }

// LeaderAndISR sends the state of one partition and returns its error code.
func (c *Controller) LeaderAndISR(
	version int16, topic string, id [16]byte, s kmsg.LeaderAndISRRequestTopicPartition,
) int16 {
	c.T.Helper()
	r := LeaderAndISRRequest(version, topic, id, s)
	r.ControllerEpoch, r.BrokerEpoch = c.Epoch, c.BrokerEpoch
	resp := Do[*kmsg.LeaderAndISRResponse](c.Client, version, r)
	if version < 5 {
		if len(resp.Partitions) != 1 || resp.Partitions[0].Topic != topic || resp.Partitions[0].Partition != s.Partition {
			c.T.Fatalf("v%d: response is %+v", version, resp)
		}
		return resp.Partitions[0].ErrorCode
	}
	if len(resp.Topics) != 1 || resp.Topics[0].TopicID != id || len(resp.Topics[0].Partitions) != 1 {
		c.T.Fatalf("v%d: response is %+v", version, resp)
	}
	return resp.Topics[0].Partitions[0].ErrorCode
}

// LeaderAndISRRequest returns a request for one partition.
func LeaderAndISRRequest(
	version int16, topic string, id [16]byte, s kmsg.LeaderAndISRRequestTopicPartition,
) *kmsg.LeaderAndISRRequest {
	s.Topic = topic
	r := kmsg.NewPtrLeaderAndISRRequest()
	r.ControllerID = controllerID
	if version < 2 {
		r.PartitionStates = append(r.PartitionStates, s)
	} else {
		rt := kmsg.NewLeaderAndISRRequestTopicState()
		rt.Topic, rt.TopicID, rt.PartitionStates = topic, id, []kmsg.LeaderAndISRRequestTopicPartition{s}
		r.TopicStates = append(r.TopicStates, rt)
	}
	return r
}

// SoleReplica returns the state of a new partition whose leader is its only replica.
func SoleReplica(partition, leader, epoch int32) kmsg.LeaderAndISRRequestTopicPartition {
	s := kmsg.NewLeaderAndISRRequestTopicPartition()
	s.Partition, s.Leader, s.LeaderEpoch, s.IsNew = partition, leader, epoch, true
	s.ISR, s.Replicas = []int32{leader}, []int32{leader}
	return s
}

// StopReplica stops one replica and returns its error code.
func (c *Controller) StopReplica(version int16, topic string, n, epoch int32, remove bool) int16 {
	c.T.Helper()
	r := StopReplicaRequest(version, topic, n, epoch, remove)
	r.ControllerEpoch, r.BrokerEpoch = c.Epoch, c.BrokerEpoch
	var body kmsg.Request = r
	if version < 4 {
		body = &r.StopReplicaRequest
	}
	resp := Do[*kmsg.StopReplicaResponse](c.Client, version, body)
	if len(resp.Partitions) != 1 || resp.Partitions[0].Topic != topic || resp.Partitions[0].Partition != n {
		c.T.Fatalf("v%d: response is %+v", version, resp)
	}
	return resp.Partitions[0].ErrorCode
}

// StopReplicaRequest returns a request for one replica.
func StopReplicaRequest(version int16, topic string, n, epoch int32, remove bool) *peers.StopReplicaRequest {
	r := &peers.StopReplicaRequest{StopReplicaRequest: kmsg.NewStopReplicaRequest()}
	r.Version, r.ControllerID, r.DeletePartitions = version, controllerID, remove
	rt := kmsg.NewStopReplicaRequestTopic()
	s := kmsg.NewStopReplicaRequestTopicPartitionState()
	s.Partition, s.LeaderEpoch, s.Delete = n, epoch, remove
	rt.Topic, rt.Partition, rt.Partitions = topic, n, []int32{n}
	rt.PartitionStates = append(rt.PartitionStates, s)
	r.Topics = append(r.Topics, rt)
	return r
}

// UpdateMetadata sends partitions of one topic and returns the error code.
func (c *Controller) UpdateMetadata(
	version int16, topic string, id [16]byte, parts ...kmsg.UpdateMetadataRequestTopicPartition,
) int16 {
	c.T.Helper()
	r := UpdateMetadataRequest(version, topic, id, parts...)
	r.ControllerEpoch, r.BrokerEpoch = c.Epoch, c.BrokerEpoch
	return Do[*kmsg.UpdateMetadataResponse](c.Client, version, r).ErrorCode
}

// UpdateMetadataRequest returns a request in which brokers 0 and 7 are live.
func UpdateMetadataRequest(
	version int16, topic string, id [16]byte, parts ...kmsg.UpdateMetadataRequestTopicPartition,
) *kmsg.UpdateMetadataRequest {
	r := kmsg.NewPtrUpdateMetadataRequest()
	r.Version, r.ControllerID = version, controllerID
	for i := range parts {
		parts[i].Topic = topic
	}
	r.PartitionStates = parts
	rt := kmsg.NewUpdateMetadataRequestTopicState()
	rt.Topic, rt.TopicID, rt.PartitionStates = topic, id, parts
	if len(parts) > 0 {
		r.TopicStates = append(r.TopicStates, rt)
	}
	for _, id := range []int32{controllerID, 0} {
		lb := kmsg.NewUpdateMetadataRequestLiveBroker()
		lb.ID, lb.Host, lb.Port, lb.Rack = id, "there", 9000+id, kmsg.StringPtr("r")
		e := kmsg.NewUpdateMetadataRequestLiveBrokerEndpoint()
		e.Host, e.Port, e.ListenerName = "there", 9000+id, "PLAINTEXT"
		lb.Endpoints = append(lb.Endpoints, e)
		r.LiveBrokers = append(r.LiveBrokers, lb)
	}
	return r
}

// PartitionState is SoleReplica for UpdateMetadata.
func PartitionState(partition, leader, epoch int32) kmsg.UpdateMetadataRequestTopicPartition {
	s := kmsg.NewUpdateMetadataRequestTopicPartition()
	s.Partition, s.Leader, s.LeaderEpoch = partition, leader, epoch
	s.ISR, s.Replicas = []int32{leader}, []int32{leader}
	return s
}

// WantCode checks an error code. A nil want stands for success.
func WantCode(t testing.TB, what string, got int16, want *kerr.Error) {
	t.Helper()
	code := int16(0)
	if want != nil {
		code = want.Code
	}
	if got != code {
		t.Errorf("%s: %v, want %v", what, kerr.ErrorForCode(got), kerr.ErrorForCode(code))
	}
}
