package integration_test

import (
	"context"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/log/vfs"
	"gregor/log/vfs/faultfs"
)

// fallBehind makes broker 1, which is on faults, take no further control request until catchUp is called.
func fallBehind(c *brokertest.Cluster, faults *faultfs.FS) (catchUp func()) {
	slowDisk, entered := make(chan struct{}), make(chan struct{}, 8)
	faults.Add(faultfs.Rule{Kind: faultfs.MkdirAll, Path: "slow-0", Block: slowDisk, Entered: entered})
	c.Brokers[0].Change(brokertest.ToolTopic("slow", `"0":[1]`))
	<-entered
	return func() { close(slowDisk) }
}

func TestBrokerThatIsBehindOmitsNoTopicOrPartition(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := brokertest.NewCluster(t, 2, "auto.create.topics.enable", "false").OnZooKeeper()
		faults := faultfs.New(vfs.OS())
		c.Configs[1].FS = faults
		c.StartAll()
		c.CreateTopic("grows", []int32{0, 1})
		defer fallBehind(c, faults)()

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

func TestBrokerThatIsBehindNeedsNoRightToCreateATopicThatExists(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := brokertest.NewCluster(t, 2, securitySecured()...).OnZooKeeper()
		faults := faultfs.New(vfs.OS())
		c.Configs[1].FS = faults
		c.StartAll()
		admin, alice := c.Brokers[0].DialAs("admin"), c.Brokers[1].DialAs("alice")
		mustCreate(t, admin, aliceReads("public", asPrefix, func(c *creation) { c.Host = "*" }))
		defer fallBehind(c, faults)()
		admin.CreateTopic("public-new", 1)
		admin.CreateTopic("secret-new", 1)

		for name, want := range map[string]*kerr.Error{
			"public-new":     kerr.LeaderNotAvailable,
			"public-missing": kerr.TopicAuthorizationFailed,
			"secret-new":     kerr.TopicAuthorizationFailed,
			"secret-missing": kerr.TopicAuthorizationFailed,
		} {
			r := kmsg.NewPtrMetadataRequest()
			r.Topics, r.AllowAutoTopicCreation = []kmsg.MetadataRequestTopic{{Topic: &name}}, true
			kafkatest.WantCode(t, name, kafkatest.Do[*kmsg.MetadataResponse](alice, 12, r).Topics[0].ErrorCode, want)
		}
		missing := admin.DescribeTopic("public-missing")
		kafkatest.WantCode(t, "a topic that alice may not create", missing.ErrorCode, kerr.UnknownTopicOrPartition)
	})
}

// slowMetadata is a cluster.Client whose Metadata requests take time.
type slowMetadata struct {
	cluster.Client
	delay atomic.Int64 // a time.Duration
}

func (s *slowMetadata) Request(ctx context.Context, id int32, req kmsg.Request) (kmsg.Response, error) {
	if req.Key() == kmsg.Metadata.Int16() {
		select {
		case <-time.After(time.Duration(s.delay.Load())):
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
	return s.Client.Request(ctx, id, req)
}

func TestBrokerThatIsBehindServesManyClientsAtOnce(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := brokertest.NewCluster(t, 2).OnZooKeeper()
		faults, peers := faultfs.New(vfs.OS()), new(slowMetadata)
		c.Configs[1].FS = faults
		c.Start(0)
		behind := c.New(1)
		brokertest.Replace(behind, func(real cluster.Client) cluster.Client {
			peers.Client = real
			return peers
		})
		behind.MustStart()
		defer fallBehind(c, faults)()
		c.Brokers[0].Dial().CreateTopic("new", 1)

		clients := make([]*kafkatest.Client, 50)
		for i := range clients {
			clients[i] = behind.Dial()
		}
		askAtOnce := func(want *kerr.Error) {
			r := kmsg.NewPtrMetadataRequest()
			r.Version, r.Topics = 12, []kmsg.MetadataRequestTopic{{Topic: new("new")}}
			for _, client := range clients {
				client.Send(r)
			}
			for _, client := range clients {
				resp := client.Receive(r, client.CorrelationID).(*kmsg.MetadataResponse)
				kafkatest.WantCode(t, "a new topic", resp.Topics[0].ErrorCode, want)
			}
		}

		peers.delay.Store(int64(time.Hour))
		start := time.Now()
		askAtOnce(kerr.UnknownTopicOrPartition)
		if took := time.Since(start); took >= 2*time.Second {
			t.Errorf("clients waited %v for a broker that does not respond", took)
		}

		peers.delay.Store(int64(20 * time.Millisecond))
		askAtOnce(kerr.LeaderNotAvailable)
	})
}
