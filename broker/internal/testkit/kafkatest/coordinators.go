package kafkatest

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/server/twophase"
)

// Coordinator sends FindCoordinator for one key, and returns the broker, its address and the error code.
func (c *Client) Coordinator(version int16, kind int8, key string) (node int32, at string, code int16) {
	c.T.Helper()
	r := kmsg.NewPtrFindCoordinatorRequest()
	r.CoordinatorType, r.CoordinatorKey, r.CoordinatorKeys = kind, key, []string{key}
	resp := Do[*kmsg.FindCoordinatorResponse](c, version, r)
	if version < 4 {
		return resp.NodeID, fmt.Sprintf("%s:%d", resp.Host, resp.Port), resp.ErrorCode
	}
	one := resp.Coordinators[0]
	return one.NodeID, fmt.Sprintf("%s:%d", one.Host, one.Port), one.ErrorCode
}

// MarkerRequest asks for one marker in partition 0 of a topic.
func MarkerRequest(topic string, id int64, epoch int16, coordinator int32, commit bool) *kmsg.WriteTxnMarkersRequest {
	r := kmsg.NewPtrWriteTxnMarkersRequest()
	m := kmsg.NewWriteTxnMarkersRequestMarker()
	m.ProducerID, m.ProducerEpoch, m.CoordinatorEpoch, m.Committed = id, epoch, coordinator, commit
	m.Topics = []kmsg.WriteTxnMarkersRequestMarkerTopic{{Topic: topic, Partitions: []int32{0}}}
	r.Markers = append(r.Markers, m)
	return r
}

// WriteMarker writes a marker of epoch 0 to partition 0 and returns the error code.
func (c *Client) WriteMarker(topic string, id int64, commit bool) int16 {
	c.T.Helper()
	resp := Do[*kmsg.WriteTxnMarkersResponse](c, 1, MarkerRequest(topic, id, 0, 0, commit))
	return resp.Markers[0].Topics[0].Partitions[0].ErrorCode
}

// TwoPhaseSetting is the key that enables InitProducerId version 6.
const TwoPhaseSetting = "transaction.two.phase.commit.enable"

// TwoPhaseInitRequest returns the InitProducerId request of a new client that uses two-phase commit.
func TwoPhaseInitRequest(id string, keep bool) *twophase.Request {
	r := new(twophase.Request)
	r.Default()
	r.TransactionalID, r.Enable2PC, r.KeepPreparedTxn = &id, true, keep
	return r
}

// DescribeGroup describes one group.
func (c *Client) DescribeGroup(id string, version int16) kmsg.DescribeGroupsResponseGroup {
	c.T.Helper()
	r := kmsg.NewPtrDescribeGroupsRequest()
	r.Groups = []string{id}
	return Do[*kmsg.DescribeGroupsResponse](c, version, r).Groups[0]
}
