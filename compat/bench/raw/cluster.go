package raw

import (
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sys/unix"
)

// SetTimeout limits each wait for the broker's bytes.
func (c *Conn) SetTimeout(d time.Duration) error {
	limit := unix.NsecToTimeval(int64(d))
	return unix.SetsockoptTimeval(c.fd, unix.SOL_SOCKET, unix.SO_RCVTIMEO, &limit)
}

// Metadata describes the named topics, or all topics if there are none.
func (c *Conn) Metadata(topics ...string) (*kmsg.MetadataResponse, error) {
	req := kmsg.NewPtrMetadataRequest()
	req.SetVersion(9)
	for _, name := range topics {
		req.Topics = append(req.Topics, kmsg.MetadataRequestTopic{Topic: &name})
	}
	resp, err := c.Do(req)
	if err != nil {
		return nil, err
	}
	return resp.(*kmsg.MetadataResponse), nil
}

// Partitions returns the partitions of a topic, of which there is at least one.
func (c *Conn) Partitions(topic string) ([]kmsg.MetadataResponseTopicPartition, error) {
	resp, err := c.Metadata(topic)
	if err != nil {
		return nil, err
	}
	if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) == 0 {
		return nil, fmt.Errorf("Metadata: topic %s has no partitions", topic)
	}
	return resp.Topics[0].Partitions, nil
}

// Controller returns the controller as Metadata names it. A KRaft cluster names a random broker instead.
func (c *Conn) Controller() (int32, error) {
	resp, err := c.Do(&kmsg.MetadataRequest{Version: 9, Topics: []kmsg.MetadataRequestTopic{}})
	if err != nil {
		return 0, err
	}
	return resp.(*kmsg.MetadataResponse).ControllerID, nil
}

// QuorumLeader returns the leader of the metadata quorum, which in a KRaft cluster is the active controller.
func (c *Conn) QuorumLeader() (int32, error) {
	q, err := c.Quorum()
	return q.LeaderID, err
}

// Quorum describes the metadata quorum.
func (c *Conn) Quorum() (q kmsg.DescribeQuorumResponseTopicPartition, err error) {
	req := kmsg.NewPtrDescribeQuorumRequest()
	req.Topics = []kmsg.DescribeQuorumRequestTopic{
		{Topic: "__cluster_metadata", Partitions: make([]kmsg.DescribeQuorumRequestTopicPartition, 1)},
	}
	resp, err := c.Do(req)
	if err != nil {
		return q, err
	}
	for _, t := range resp.(*kmsg.DescribeQuorumResponse).Topics {
		for _, p := range t.Partitions {
			return p, kerr.ErrorForCode(p.ErrorCode)
		}
	}
	return q, errors.New("DescribeQuorum: no partition in the response")
}

// CreateAssigned creates a topic with the given replicas for each partition. It does not wait for the leaders.
func (c *Conn) CreateAssigned(name string, replicas [][]int32, configs map[string]string) error {
	topic := kmsg.NewCreateTopicsRequestTopic()
	topic.Topic, topic.NumPartitions, topic.ReplicationFactor = name, -1, -1
	for n, ids := range replicas {
		topic.ReplicaAssignment = append(topic.ReplicaAssignment,
			kmsg.CreateTopicsRequestTopicReplicaAssignment{Partition: int32(n), Replicas: ids})
	}
	return c.create(topic, configs)
}
