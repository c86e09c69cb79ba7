package integration_test

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/testkit/brokertest"
)

func TestReplicasInMetadata(t *testing.T) {
	const format = "error %d leader %d replicas %v isr %v offline %v"
	b := brokertest.StartReplicated(t, broker.Config{})
	want := func(version int16, want string) {
		t.Helper()
		r := kmsg.NewPtrMetadataRequest()
		r.Topics = []kmsg.MetadataRequestTopic{{Topic: new(brokertest.ReplicatedTopic)}}
		p := b.Call(version, r).Response().(*kmsg.MetadataResponse).Topics[0].Partitions[0]
		if got := fmt.Sprintf(format, p.ErrorCode, p.Leader, p.Replicas, p.ISR, p.OfflineReplicas); got != want {
			t.Errorf("v%d: %s, want %s", version, got, want)
		}
	}
	wantDescribed := func(want string) {
		t.Helper()
		r := kmsg.NewPtrDescribeTopicPartitionsRequest()
		resp := b.Call(0, r).Response().(*kmsg.DescribeTopicPartitionsResponse)
		p := resp.Topics[0].Partitions[0]
		if got := fmt.Sprintf(format, p.ErrorCode, p.LeaderID, p.Replicas, p.ISR, p.OfflineReplicas); got != want {
			t.Errorf("DescribeTopicPartitions: %s, want %s", got, want)
		}
	}
	b.Elect(0, 2, 0, 2)
	want(0, "error 0 leader 0 replicas [0 1 2] isr [0 2] offline []")

	b.Cluster().Update(func(s *cluster.Snapshot) { s.Brokers[2].Node.Endpoints = nil })
	want(12, "error 0 leader 0 replicas [0 1 2] isr [0 2] offline [2]")

	b.Cluster().Update(func(s *cluster.Snapshot) { s.Brokers = s.Brokers[:2] })
	want(0, "error 0 leader 0 replicas [0 1] isr [0] offline []")
	want(1, "error 0 leader 0 replicas [0 1 2] isr [0 2] offline []")
	want(12, "error 0 leader 0 replicas [0 1 2] isr [0 2] offline [2]")
	wantDescribed("error 0 leader 0 replicas [0 1 2] isr [0 2] offline [2]")

	b.Elect(replica.NoLeader, 3, 2)
	want(0, "error 5 leader -1 replicas [0 1] isr [] offline []")
	want(12, "error 5 leader -1 replicas [0 1 2] isr [2] offline [2]")
	wantDescribed("error 0 leader -1 replicas [0 1 2] isr [2] offline [2]")
}
