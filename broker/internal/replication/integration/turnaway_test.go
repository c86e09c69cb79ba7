package integration_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/controlplane/isolation"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/testkit/waittest"
	"gregor/log/batch"
)

func TestBrokerThatIsCutOffShowsClientsTheWay(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := brokertest.StartCluster(t, 3, kafkatest.QuickGroups("offsets.topic.num.partitions", "1")...)
		var id int32
		waittest.For(t, func() bool {
			found := c.Brokers[0].Dial().FindCoordinator("g")
			id = found.NodeID
			return found.ErrorCode == 0
		})
		b, successor := c.Brokers[id], (id+2)%3
		c.CreateTopic("three", []int32{id, successor, (id + 1) % 3})
		c.CreateTopic("one", []int32{id})
		c.WaitForISR("three", 0, 0, 1, 2)
		client := b.Dial()
		commits := func() bool { return client.CommitOffset("g", "one", 0) == 0 }
		waittest.For(t, commits)
		waittest.For(t, func() bool { return len(b.Topic("one").Announced()) > 0 })

		turnAway := brokertest.Part[isolation.Config](b).TurnAway
		turnAway("test", true, func(p *replica.Partition) bool { return p.Topic.Name == "one" }, false)
		if got := b.Dial().DescribeTopic("three").Partitions[0].Leader; got != successor {
			t.Errorf("the leader is %d, want the next replica, %d", got, successor)
		}
		if got := b.Dial().DescribeTopic("new").ErrorCode; got != kerr.LeaderNotAvailable.Code {
			t.Errorf("a topic that it may not have heard of has the error %d", got)
		}
		if got := b.Dial().FindCoordinator("g"); got.ErrorCode != 0 || got.NodeID == id {
			t.Errorf("the coordinator is %d with the error %d, want another broker", got.NodeID, got.ErrorCode)
		}
		client = b.Dial()
		if got := client.CommitOffset("g", "one", 0); got != kerr.NotCoordinator.Code {
			t.Errorf("a commit has the error %d", got)
		}
		records := kafkatest.Batch(t, batch.None, kafkatest.NewRecord("", "v", kafkatest.NowMillis()))
		if client.DescribeTopic("one").Partitions[0].Leader != id || client.Produce("one", 0, records).ErrorCode != 0 ||
			client.Fetch("one", 0, 0, 0).HighWatermark != 1 {
			t.Error("the partition that is kept does not work")
		}

		turnAway("test", false, nil, false)
		waittest.For(t, commits)
	})
}

func TestControllerThatIsCutOffSendsAdministratorsAway(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b := brokertest.NewCluster(t, 1).OnZooKeeper().StartAll().Brokers[0]
		client := b.Dial()
		client.CreateTopic("before", 1)
		brokertest.Part[isolation.Config](b).TurnAway("test", true, nil, false)
		create := kafkatest.CreateTopicsRequest(kafkatest.NewTopic("during", 1, 1))
		if got := kafkatest.Do[*kmsg.CreateTopicsResponse](client, 7, create).Topics[0].ErrorCode; got != kerr.NotController.Code {
			t.Errorf("creating a topic has the error %d", got)
		}
		if got := kafkatest.Do[*kmsg.MetadataResponse](client, 12, kmsg.NewPtrMetadataRequest()).ControllerID; got != -1 {
			t.Errorf("the controller is %d", got)
		}
	})
}
