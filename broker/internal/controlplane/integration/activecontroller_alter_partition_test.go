package integration_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
)

// inSyncRequest is what broker 7 asks of partition 0 of topic a.
func inSyncRequest(version int16, id [16]byte, epoch, partitionEpoch int32, isr ...int32) *kmsg.AlterPartitionRequest {
	r := kmsg.NewPtrAlterPartitionRequest()
	r.BrokerID, r.Version = 7, version
	p := kmsg.NewAlterPartitionRequestTopicPartition()
	p.LeaderEpoch, p.PartitionEpoch = epoch, partitionEpoch
	for _, id := range isr {
		one := kmsg.NewAlterPartitionRequestTopicPartitionNewEpochISR()
		one.BrokerID = id
		p.NewISR, p.NewEpochISR = append(p.NewISR, id), append(p.NewEpochISR, one)
	}
	r.Topics = []kmsg.AlterPartitionRequestTopic{{Topic: "a", TopicID: id, Partitions: []kmsg.AlterPartitionRequestTopicPartition{p}}}
	return r
}

// A leader elsewhere changes who is in sync, at each version, and what Kafka's controller refuses is refused with its
// codes.
func TestAlterPartition(t *testing.T) {
	for version := range int16(4) {
		brokertest.Subtest(t, fmt.Sprint("v", version), func(t testing.TB) {
			b := brokertest.StartPaused(t, broker.Config{}, t.TempDir())
			b.Change(brokertest.UnreachableBroker(7))
			b.Change(brokertest.UnreachableBroker(8))
			b.Change(brokertest.ToolTopic("a", `"0":[7,8,9]`))
			b.Until("it is led", func() bool { return b.Cluster().Snapshot().IsLive(8) && b.Shows("a", "7:0:0")() })
			id, c := b.Topic("a").ID, b.Dial()
			ineligible := []*kerr.Error{nil, kerr.OperationNotAttempted, kerr.IneligibleReplica}[min(version, 2)]
			for _, step := range []struct {
				epoch, partitionEpoch int32
				isr                   []int32
				code                  *kerr.Error
				now                   []int32 // in the tree, and for clients
				version               int32
			}{
				{0, 0, []int32{7}, nil, []int32{7}, 1},
				{0, 0, []int32{7}, nil, []int32{7}, 1}, // its answer was lost
				{0, 0, []int32{7, 8}, kerr.InvalidUpdateVersion, []int32{7}, 1},
				{0, 2, []int32{7, 8}, kerr.NotController, []int32{7}, 1},
				{1, 1, []int32{7, 8}, kerr.NotController, []int32{7}, 1},
				{-1, 1, []int32{7, 8}, kerr.FencedLeaderEpoch, []int32{7}, 1},
				{0, 1, []int32{8}, kerr.InvalidRequest, []int32{7}, 1},
				{0, 1, nil, kerr.InvalidRequest, []int32{7}, 1},
				{0, 1, []int32{7, 6}, kerr.InvalidRequest, []int32{7}, 1},
				{0, 1, []int32{7, 9}, ineligible, []int32{7}, 1}, // does not live
				{0, 1, []int32{8, 7, 8}, nil, []int32{8, 7}, 2},
			} {
				resp := kafkatest.Do[*kmsg.AlterPartitionResponse](c, version, inSyncRequest(version, id, step.epoch, step.partitionEpoch, step.isr...))
				if resp.ErrorCode != 0 || len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
					t.Fatalf("%+v: %+v", step, resp)
				}
				p := &resp.Topics[0].Partitions[0]
				if err := kerr.ErrorForCode(p.ErrorCode); step.code == nil && err != nil || step.code != nil && err != step.code {
					t.Errorf("%+v: %v", step, err)
				}
				if step.code == nil && (p.LeaderID != 7 || !slices.Equal(p.ISR, step.now) || p.PartitionEpoch != step.version) {
					t.Errorf("%+v: answered %+v", step, p)
				}
				topics, err := b.Controller().LoadTopics(t.Context(), "a")
				if err != nil || !slices.Equal(topics[0].Partitions[0].ISR, step.now) || topics[0].Partitions[0].Version != step.version {
					t.Errorf("%+v: in the tree %+v, %v", step, topics, err)
				}
				if got := b.Topic("a").Partition(0).Leadership().ISR; !slices.Equal(got, step.now) {
					t.Errorf("%+v: clients are told %v", step, got)
				}
			}
		})
	}
}

// Who is not registered, what does not exist, and a broker that is not the controller.
func TestAlterPartitionRefused(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b := brokertest.StartPaused(t, broker.Config{}, t.TempDir())
		c := b.Dial()
		request := func(version int16, brokerEpoch int64) *kmsg.AlterPartitionResponse {
			r := inSyncRequest(version, [16]byte{1}, 0, 0, 7)
			r.BrokerEpoch = brokerEpoch
			return kafkatest.Do[*kmsg.AlterPartitionResponse](c, version, r)
		}
		kafkatest.WantCode(t, "not registered", request(3, -1).ErrorCode, kerr.BrokerIDNotRegistered)
		b.Change(brokertest.UnreachableBroker(7))
		b.Until("it lives", func() bool { return b.Cluster().Snapshot().IsLive(7) })
		kafkatest.WantCode(t, "an earlier registration", request(3, 1<<60).ErrorCode, kerr.StaleBrokerEpoch)
		kafkatest.WantCode(t, "unknown id", request(2, -1).Topics[0].Partitions[0].ErrorCode, kerr.UnknownTopicID)
		kafkatest.WantCode(t, "unknown name", request(1, -1).Topics[0].Partitions[0].ErrorCode, kerr.UnknownTopicOrPartition)
		b.Controller().Resign()
		kafkatest.WantCode(t, "not the controller", request(3, -1).ErrorCode, kerr.NotController)
	})
}
