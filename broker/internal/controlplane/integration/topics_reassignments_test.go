package integration_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
)

func TestReassignments(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b := brokertest.Start(t, t.TempDir())
		c := b.Dial()
		c.AutoCreate("here")
		for _, tc := range []struct {
			topic     string
			partition int32
			replicas  []int32
			want      *kerr.Error
			text      string
		}{
			{"here", 0, []int32{b.NodeID()}, nil, ""},
			{"here", 0, nil, kerr.NoReassignmentInProgress, ""},
			{"here", 0, []int32{}, kerr.InvalidReplicaAssignment, "The manual partition assignment includes an empty replica list."},
			{"here", 0, []int32{b.NodeID(), b.NodeID()}, kerr.InvalidReplicaAssignment, "The manual partition assignment includes the broker 0 more than once."},
			{"here", 0, []int32{b.NodeID(), 99}, kerr.InvalidReplicaAssignment, "The manual partition assignment includes broker 99, but no such broker is registered."},
			{"here", 9, []int32{b.NodeID()}, kerr.UnknownTopicOrPartition, "Unable to find partition here:9."},
			{"not", 0, nil, kerr.UnknownTopicOrPartition, "Unable to find a topic named not."},
		} {
			for version := int16(0); version <= 1; version++ {
				r := kmsg.NewPtrAlterPartitionAssignmentsRequest()
				in := kmsg.NewAlterPartitionAssignmentsRequestTopic()
				in.Topic = tc.topic
				in.Partitions = append(in.Partitions, kmsg.AlterPartitionAssignmentsRequestTopicPartition{Partition: tc.partition, Replicas: tc.replicas})
				r.Topics = append(r.Topics, in)
				got := kafkatest.Do[*kmsg.AlterPartitionAssignmentsResponse](c, version, r).Topics[0].Partitions[0]
				text := ""
				if got.ErrorMessage != nil {
					text = *got.ErrorMessage
				}
				want := int16(0)
				if tc.want != nil {
					want = tc.want.Code
				}
				if got.ErrorCode != want || text != tc.text {
					t.Errorf("v%d %s-%d to %v: error %d %q, want %v %q", version, tc.topic, tc.partition, tc.replicas, got.ErrorCode, text, tc.want, tc.text)
				}
			}
		}
		if list := kafkatest.Do[*kmsg.ListPartitionReassignmentsResponse](c, 0, kmsg.NewPtrListPartitionReassignmentsRequest()); list.ErrorCode != 0 || len(list.Topics) != 0 {
			t.Errorf("in progress: %+v", list)
		}
	})
}
