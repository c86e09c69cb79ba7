package integration_test

import (
	"errors"
	"io"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/core/health"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/problem"
	"gregor/internal/protocol"
	"gregor/internal/testkit/waittest"
	"gregor/log/batch"
	"gregor/log/vfs"
	"gregor/log/vfs/faultfs"
)

// startWithFaultyController returns a cluster whose controller, broker 0, leads "led" and follows "followed".
func startWithFaultyController(t testing.TB) (*brokertest.Cluster, *faultfs.FS) {
	c := brokertest.NewCluster(t, 3, "gregor.disk.stall.timeout.ms", "600", "gregor.broker.heartbeat.timeout.ms", "400",
		"min.insync.replicas", "2", "auto.leader.rebalance.enable", "false").OnZooKeeper()
	disk := faultfs.New(vfs.OS())
	c.StartWith(0, broker.Config{FS: disk})
	c.Start(1)
	c.Start(2)
	c.CreateTopic("led", []int32{0, 1, 2})
	c.CreateTopic("followed", []int32{1, 0, 2})
	return c, disk
}

// awaitAcknowledgement writes to whichever of the brokers 1 and 2 leads.
func awaitAcknowledgement(t testing.TB, c *brokertest.Cluster, topic string) {
	t.Helper()
	clients := []*kafkatest.Client{c.Brokers[1].Dial(), c.Brokers[2].Dial()}
	records := kafkatest.Batch(t, batch.None, kafkatest.NewRecord("", "v", kafkatest.NowMillis()))
	waittest.For(t, func() bool {
		return slices.ContainsFunc(clients, func(c *kafkatest.Client) bool { return c.Produce(topic, 0, records).ErrorCode == 0 })
	})
}

func awaitHandOver(t testing.TB, c *brokertest.Cluster, cause string) {
	t.Helper()
	awaitAcknowledgement(t, c, "followed")
	awaitAcknowledgement(t, c, "led")
	waittest.For(t, func() bool {
		return (c.Brokers[1].Controller().Seated() || c.Brokers[2].Controller().Seated()) &&
			slices.ContainsFunc(brokertest.Part[*health.Checks](c.Brokers[0]).Problems(), func(p problem.Problem) bool {
				return strings.Contains(p.String(), cause)
			})
	})
}

func TestBrokerWithAHungDiskGivesUpItsPartitionsAndReturns(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c, disk := startWithFaultyController(t)
		frozen := make(chan struct{})
		thaw := sync.OnceFunc(func() { close(frozen) })
		defer thaw()
		disk.Add(faultfs.Rule{Match: func(o faultfs.Op) bool { return o.Kind.Changes() }, Block: frozen})

		conn, err := kafkatest.Connect(t, c.Brokers[0].Addr())
		brokertest.Must(t, err)
		defer conn.Close()
		records := kafkatest.Batch(t, batch.None, kafkatest.NewRecord("", "stuck", kafkatest.NowMillis()))
		request := kafkatest.ProduceRequest("led", 0, -1, records)
		request.Version = 7
		_, err = conn.Write(new(kmsg.RequestFormatter).AppendRequest(nil, request, 1))
		brokertest.Must(t, err)

		awaitHandOver(t, c, "a disk does not respond")
		if _, err := io.ReadAll(conn); err != nil && !errors.Is(err, syscall.ECONNRESET) {
			t.Errorf("the producer's connection ended with %v", err)
		}
		waittest.For(t, func() bool { // it cannot apply the new leader, but must name it
			return c.Brokers[0].Dial().DescribeTopic("led").Partitions[0].Leader > 0
		})

		thaw()
		c.WaitForISR("led", 0, 0, 1, 2)
		c.WaitForISR("followed", 0, 0, 1, 2)
	})
}

// A broker whose disk hangs sends its clients away only when all its partitions have moved. Here one cannot move,
// because its follower's disk hangs too.
func TestBrokerWithAHungDiskTellsNoOutdatedEnd(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := brokertest.NewCluster(t, 3, "gregor.disk.stall.timeout.ms", "600",
			"gregor.broker.heartbeat.timeout.ms", "6000").OnZooKeeper()
		disk := faultfs.New(vfs.OS())
		c.Start(1)
		c.StartWith(0, broker.Config{FS: disk})
		c.StartWith(2, broker.Config{FS: disk})
		c.CreateTopic("moves", []int32{0, 1})
		c.CreateTopic("stays", []int32{0, 2})
		c.WaitForISR("moves", 0, 0, 1)
		c.WaitForISR("stays", 0, 0, 2)

		// Retention holds this lock while it waits for the disk, so the controller's decision is not applied.
		defer c.Brokers[0].Replicas().Locks().Lock("moves")()
		frozen := make(chan struct{})
		defer close(frozen)
		disk.Add(faultfs.Rule{Match: func(o faultfs.Op) bool { return o.Kind.Changes() }, Block: frozen})
		records := kafkatest.Batch(t, batch.None, kafkatest.NewRecord("", "stuck", kafkatest.NowMillis()))
		stuck := kafkatest.ProduceRequest("stays", 0, -1, records)
		stuck.Version = 7
		c.Brokers[0].Dial().Send(stuck)
		awaitAcknowledgement(t, c, "moves")

		client := c.Brokers[0].Dial()
		request := kafkatest.ListOffsetsRequest("moves", kafkatest.TimeLatest, 0)
		listed := kafkatest.Do[*kmsg.ListOffsetsResponse](client, 7, request).Topics[0].Partitions[0]
		kafkatest.WantCode(t, "the listed end", listed.ErrorCode, kerr.OffsetNotAvailable)
		fetched := client.Fetch("moves", 0, 0, 0)
		kafkatest.WantCode(t, "a fetch at the old end", fetched.ErrorCode, kerr.NotLeaderForPartition)
	})
}

// A client that misses a topic may drop its subscription, and one that misses a partition hashes keys differently.
func TestBrokerWithAHungDiskOmitsNoNewTopicOrPartition(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c, disk := startWithFaultyController(t)
		frozen := make(chan struct{})
		defer close(frozen)
		disk.Add(faultfs.Rule{Match: func(o faultfs.Op) bool { return o.Kind.Changes() }, Block: frozen})
		records := kafkatest.Batch(t, batch.None, kafkatest.NewRecord("", "stuck", kafkatest.NowMillis()))
		stuck := kafkatest.ProduceRequest("led", 0, -1, records)
		stuck.Version = 7
		c.Brokers[0].Dial().Send(stuck)
		awaitHandOver(t, c, "a disk does not respond")
		waittest.For(t, func() bool { return c.Brokers[0].Dial().DescribeTopic("led").Partitions[0].Leader > 0 })

		working := c.Brokers[1].Dial()
		added := kafkatest.NewTopic("new", -1, -1)
		added.ReplicaAssignment = []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: []int32{1, 2}}}
		grown := kafkatest.CreatePartitionsRequest("led", 2, []int32{1, 2, 0})
		waittest.For(t, func() bool {
			kafkatest.Do[*kmsg.CreateTopicsResponse](working, 7, kafkatest.CreateTopicsRequest(added))
			kafkatest.Do[*kmsg.CreatePartitionsResponse](working, 3, grown)
			created := len(working.DescribeTopic("new").Partitions) == 1
			return created && len(working.DescribeTopic("led").Partitions) == 2
		})

		shown := map[string]kmsg.MetadataResponseTopic{}
		metadata := kafkatest.Do[*kmsg.MetadataResponse](c.Brokers[0].Dial(), 12, kmsg.NewPtrMetadataRequest())
		for _, topic := range metadata.Topics {
			shown[*topic.Topic] = topic
		}
		kafkatest.WantCode(t, "the new topic among all", shown["new"].ErrorCode, kerr.LeaderNotAvailable)
		for _, topic := range []kmsg.MetadataResponseTopic{shown["led"], c.Brokers[0].Dial().DescribeTopic("led")} {
			if len(topic.Partitions) != 2 || topic.Partitions[1].Leader != 1 {
				t.Errorf("the topic has the partitions %+v, want a second one that broker 1 leads", topic.Partitions)
			}
		}
		byID := kmsg.NewPtrMetadataRequest()
		byID.Topics = []kmsg.MetadataRequestTopic{{TopicID: working.DescribeTopic("new").TopicID}}
		described := kafkatest.Do[*kmsg.MetadataResponse](c.Brokers[0].Dial(), 12, byID).Topics[0]
		kafkatest.WantCode(t, "the new topic by its id", described.ErrorCode, kerr.LeaderNotAvailable)

		command := c.Brokers[0].Dial() // it is not sent away, so that it can find the cause
		kafkatest.Do[*kmsg.ApiVersionsResponse](command, 3,
			&kmsg.ApiVersionsRequest{ClientSoftwareName: protocol.SoftwareName, ClientSoftwareVersion: "test"})
		all := kafkatest.Do[*kmsg.MetadataResponse](command, 12, kmsg.NewPtrMetadataRequest()).Topics
		isNew := func(t kmsg.MetadataResponseTopic) bool { return *t.Topic == "new" && len(t.Partitions) == 1 }
		if !slices.ContainsFunc(all, isNew) {
			t.Errorf("a command is shown %+v, want the new topic with its partition", all)
		}
		described = command.DescribeTopic("new")
		kafkatest.WantCode(t, "the new topic for a command", described.ErrorCode, kerr.LeaderNotAvailable)
	})
}

func TestBrokerWithAFullDiskGivesUpItsPartitions(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c, disk := startWithFaultyController(t)
		defer disk.Add(faultfs.Rule{Kind: faultfs.Write, Err: syscall.ENOSPC})()
		awaitHandOver(t, c, "a disk is full")
		c.CreateTopic("later", []int32{1, 2})
	})
}
