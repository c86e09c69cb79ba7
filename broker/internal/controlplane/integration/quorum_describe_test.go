package integration_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/testkit/waittest"
)

func TestDescribeQuorumAtEveryVersion(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := start(t).Brokers[0].Dial()
		for version := range int16(3) {
			req := kmsg.NewPtrDescribeQuorumRequest()
			req.Topics = []kmsg.DescribeQuorumRequestTopic{
				{Topic: "__cluster_metadata", Partitions: []kmsg.DescribeQuorumRequestTopicPartition{{}}},
			}
			var resp *kmsg.DescribeQuorumResponse
			waittest.For(t, func() bool { // a starved machine may be in an election
				resp = kafkatest.Do[*kmsg.DescribeQuorumResponse](c, version, req)
				return len(resp.Topics) == 1 && resp.Topics[0].Partitions[0].ErrorCode == 0 &&
					len(resp.Topics[0].Partitions[0].CurrentVoters) == 3
			})
			p := resp.Topics[0].Partitions[0]
			if p.LeaderID < 0 || p.HighWatermark <= 0 || (len(resp.Nodes) == 3) != (version >= 2) {
				t.Errorf("version %d: %+v", version, resp)
			}
		}
	})
}

func TestDescribeQuorumOfASingleBroker(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := brokertest.Start(t, t.TempDir(), "broker.id", "7").Dial()
		req := &kmsg.DescribeQuorumRequest{Topics: []kmsg.DescribeQuorumRequestTopic{
			{Topic: "__cluster_metadata", Partitions: []kmsg.DescribeQuorumRequestTopicPartition{{}}},
		}}
		for version := range int16(3) {
			p := kafkatest.Do[*kmsg.DescribeQuorumResponse](c, version, req).Topics[0].Partitions[0]
			if p.ErrorCode != 0 || p.LeaderID != 7 || p.LeaderEpoch != 0 || len(p.CurrentVoters) != 1 ||
				p.CurrentVoters[0].ReplicaID != 7 || p.CurrentVoters[0].LogEndOffset != p.HighWatermark {
				t.Errorf("v%d: %+v", version, p)
			}
		}
	})
}
