package integration_test

import (
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/log/vfs"
	"gregor/log/vfs/faultfs"
)

func TestBrokerThatIsBehindOmitsNoTopicOrPartition(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := brokertest.NewCluster(t, 2, "auto.create.topics.enable", "false").OnZooKeeper()
		faults := faultfs.New(vfs.OS())
		c.Configs[1].FS = faults
		c.StartAll()
		c.CreateTopic("grows", []int32{0, 1})

		// Broker 1 takes no further control request before it has created this replica.
		slowDisk, entered := make(chan struct{}), make(chan struct{}, 8)
		defer close(slowDisk)
		faults.Add(faultfs.Rule{Kind: faultfs.MkdirAll, Path: "slow-0", Block: slowDisk, Entered: entered})
		c.Brokers[0].Change(brokertest.ToolTopic("slow", `"0":[1]`))
		<-entered

		admin, client := c.Brokers[0].Dial(), c.Brokers[1].Dial()
		admin.CreateTopic("new", 1) // it stops waiting for broker 1 after a few seconds
		grow := kmsg.NewPtrCreatePartitionsRequest()
		grow.TimeoutMillis = int32(time.Minute.Milliseconds())
		grow.Topics = []kmsg.CreatePartitionsRequestTopic{{Topic: "grows", Count: 3}}
		grown := kafkatest.Do[*kmsg.CreatePartitionsResponse](admin, 3, grow)
		kafkatest.WantCode(t, "adding partitions", grown.Topics[0].ErrorCode, nil)

		kafkatest.WantCode(t, "a new topic", client.DescribeTopic("new").ErrorCode, kerr.LeaderNotAvailable)
		kafkatest.WantCode(t, "a missing topic", client.DescribeTopic("missing").ErrorCode, kerr.UnknownTopicOrPartition)
		if got := len(client.DescribeTopic("grows").Partitions); got != 3 {
			t.Errorf("a topic with 3 partitions is shown with %d", got)
		}
		all := kafkatest.Do[*kmsg.MetadataResponse](client, 9, kmsg.NewPtrMetadataRequest()).Topics
		if !slices.ContainsFunc(all, func(t kmsg.MetadataResponseTopic) bool { return *t.Topic == "new" }) {
			t.Error("the list of all topics lacks a new one")
		}
	})
}
