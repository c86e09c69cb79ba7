package integration_test

import (
	"errors"
	"os"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/config/systemtopic"
	"gregor/internal/protocol"
	"gregor/internal/testkit/waittest"
)

func onQuorumAndZooKeeper(t *testing.T, test func(testing.TB, *brokertest.Cluster)) {
	brokertest.Subtest(t, "quorum", func(t testing.TB) { test(t, brokertest.StartCluster(t, 3)) })
	brokertest.Subtest(t, "ZooKeeper", func(t testing.TB) { test(t, brokertest.NewCluster(t, 3).OnZooKeeper().StartAll()) })
}

// holdTopic keeps a node from applying the controller's requests that name a topic.
func holdTopic(t testing.TB, b *brokertest.Broker, topic string) (release func()) {
	release = sync.OnceFunc(b.Replicas().Locks().Lock(topic))
	t.Cleanup(release)
	return release
}

func createOnOneNode(t testing.TB, c *brokertest.Cluster, topic string) {
	described := kafkatest.NewTopic(topic, -1, -1)
	described.ReplicaAssignment = []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: []int32{0}}}
	created := kafkatest.Do[*kmsg.CreateTopicsResponse](c.Brokers[0].Dial(), 7, kafkatest.CreateTopicsRequest(described))
	if code := created.Topics[0].ErrorCode; code != 0 {
		t.Fatalf("creating %s: error %d", topic, code)
	}
}

// restartUninformed restarts node 2. The topic "recent" is created after the node has read the metadata, and the
// controller's first UpdateMetadata takes effect only after release.
func restartUninformed(t testing.TB, c *brokertest.Cluster) (release func()) {
	c.Brokers[2].Stop()
	waittest.For(t, func() bool { return !c.Brokers[0].Cluster().Snapshot().IsLive(2) })
	c.Configs[2].Progress = func(step string) {
		if step == "registering in the cluster" {
			createOnOneNode(t, c, "recent")
			release = holdTopic(t, c.Brokers[2], "recent")
		}
	}
	c.Brokers[2] = c.New(2)
	c.Brokers[2].MustStart()
	t.Cleanup(release) // before the node stops
	waittest.For(t, func() bool { return c.Brokers[0].Cluster().Snapshot().IsLive(2) })
	return release
}

// readFor reads a byte of a response for up to a given time.
func readFor(t testing.TB, client *kafkatest.Client, limit time.Duration) error {
	brokertest.Must(t, client.Conn.SetReadDeadline(time.Now().Add(limit)))
	_, err := client.Conn.Read(make([]byte, 1))
	_ = client.Conn.SetReadDeadline(time.Now().Add(kafkatest.Timeout)) // it may be closed
	return err
}

func TestStartingNodeShowsWhatTheOthersHaveShown(t *testing.T) {
	onQuorumAndZooKeeper(t, func(t testing.TB, c *brokertest.Cluster) {
		releaseFirst := restartUninformed(t, c)
		// This topic waits in the controller's queue, behind the first request.
		releaseSecond := holdTopic(t, c.Brokers[2], "queued")
		createOnOneNode(t, c, "queued")

		requests := []kmsg.Request{
			&kmsg.MetadataRequest{Version: 12},
			&kmsg.DescribeTopicPartitionsRequest{ResponsePartitionLimit: 100},
			&kmsg.DescribeClusterRequest{},
			&kmsg.DescribeConfigsRequest{Resources: []kmsg.DescribeConfigsRequestResource{
				{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: "queued"},
			}},
			&kmsg.FindCoordinatorRequest{CoordinatorKey: "g"},
		}
		clients := make([]*kafkatest.Client, len(requests))
		for i, request := range requests {
			clients[i] = c.Brokers[2].Dial()
			clients[i].Send(request)
		}
		for _, release := range []func(){releaseFirst, releaseSecond} {
			for i, client := range clients {
				if err := readFor(t, client, 50*time.Millisecond); !errors.Is(err, os.ErrDeadlineExceeded) {
					t.Fatalf("%s does not wait for the controller's news: %v", kmsg.NameForKey(requests[i].Key()), err)
				}
			}
			release()
		}

		metadata := clients[0].Receive(requests[0], 1).(*kmsg.MetadataResponse)
		var led []string
		for _, topic := range metadata.Topics {
			// FindCoordinator is creating the groups' topic, which the node may so far know only from another one.
			if *topic.Topic != systemtopic.Offsets && topic.Partitions[0].Leader == 0 {
				led = append(led, *topic.Topic)
			}
		}
		if !slices.Contains(led, "queued") || !slices.Contains(led, "recent") || len(metadata.Brokers) != 3 {
			t.Errorf("Metadata has %d brokers, and node 0 leads %v", len(metadata.Brokers), led)
		}
		for i := 1; i < len(clients); i++ {
			clients[i].Receive(requests[i], 1)
		}
	})
}

func TestUninformedNodeSendsClientsAwayButAnswersCommands(t *testing.T) {
	onQuorumAndZooKeeper(t, func(t testing.TB, c *brokertest.Cluster) {
		release := restartUninformed(t, c)
		client := c.Brokers[2].Dial()
		client.Send(&kmsg.MetadataRequest{Version: 12})

		command := c.Brokers[2].Dial()
		hello := &kmsg.ApiVersionsRequest{ClientSoftwareName: protocol.SoftwareName, ClientSoftwareVersion: "1"}
		kafkatest.Do[*kmsg.ApiVersionsResponse](command, 3, hello)
		if got := command.Brokers(); got != c.Brokers[2].Addr() {
			t.Errorf("a command is told of the brokers %s, want only the node itself", got)
		}
		if err := readFor(t, client, kafkatest.Timeout); err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("a client's connection is not closed: %v", err)
		}

		release()
		if got := c.Brokers[2].Dial().TopicMetadata("recent"); got != "0:0:0" {
			t.Errorf("after the controller's request: %s", got)
		}
	})
}

func TestLeadersOfMetadataAreAmongItsBrokers(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b := brokertest.Start(t, t.TempDir())
		client := b.Dial()
		client.CreateTopic("moved", 1)

		// A broker arrives and leads while the request waits for the creation of its first topic.
		release := holdTopic(t, b, "created")
		request := &kmsg.MetadataRequest{Version: 12, AllowAutoTopicCreation: true, Topics: []kmsg.MetadataRequestTopic{
			{Topic: new("created")}, {Topic: new("moved")},
		}}
		client.Send(request)
		if err := readFor(t, client, 50*time.Millisecond); !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Fatalf("the request does not wait: %v", err)
		}
		b.Cluster().Update(func(s *cluster.Snapshot) {
			s.Brokers = append(s.Brokers, cluster.Broker{ID: 5, Node: b.BrokerNode()})
		})
		b.SetLeader("moved", 0, 5, 1)
		release()

		metadata := client.Receive(request, client.CorrelationID).(*kmsg.MetadataResponse)
		if leader := metadata.Topics[1].Partitions[0].Leader; leader != 5 || len(metadata.Brokers) != 2 {
			t.Errorf("the leader is %d, and the brokers are %+v", leader, metadata.Brokers)
		}
	})
}
