package conformance_test

import (
	"bytes"
	"cmp"
	"context"
	"math"
	"net"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/controlplane/controlapi"
	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/peers"
	"gregor/broker/internal/core/testhook"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/server/twophase"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/wire"
)

// FuzzHandlers gives bodies that parse to the handlers that answer at once, and encodes what they answer. Bodies come from outside: whatever
// they say, nothing panics and every answer is whole.
func FuzzHandlers(f *testing.F) {
	add := func(version int16, r kmsg.Request) {
		r.SetVersion(version)
		f.Add(r.Key(), version, r.AppendTo(nil))
	}
	add(7, kafkatest.CreateTopicsRequest(kafkatest.NewTopic("a", 2, 1, "flush.ms", "1"), kafkatest.NewTopic("a", -1, -1)))
	add(7, kafkatest.CreateTopicsRequest(kafkatest.NewTopic("vast", 10_000, 1)))
	add(0, kafkatest.CreateTopicsRequest(kafkatest.NewTopic("vaster", 10_000, 1)))
	add(3, kafkatest.CreatePartitionsRequest("a", 10_000))
	add(6, kafkatest.DeleteTopicsRequest("a", [16]byte{1}, nil))
	add(3, kafkatest.CreatePartitionsRequest("a", 3, []int32{0}))
	add(4, kafkatest.DescribeConfigsRequest(kafkatest.TopicResource, "a", "flush.ms"))
	add(1, kafkatest.IncrementalAlterRequest(kafkatest.TopicResource, "a", appendToList(), kafkatest.Set("flush.ms", "3")))
	add(2, kafkatest.AlterConfigsRequest(kafkatest.BrokerResource, "", "log.retention.ms", "3"))
	add(11, kafkatest.ListOffsetsRequest("a", kafkatest.TimeMax, 0, 0))
	add(4, kafkatest.LeaderEpochRequest("a", 0, -1, 0))
	add(5, kafkatest.InitProducerIDRequest(nil, -1, -1))
	add(6, kafkatest.TwoPhaseInitRequest("t", true))
	add(2, kmsg.NewPtrDescribeClusterRequest())
	add(0, kmsg.NewPtrDescribeTopicPartitionsRequest())
	add(13, kmsg.NewPtrMetadataRequest())
	add(4, &kmsg.FindCoordinatorRequest{CoordinatorKeys: []string{"g"}})
	add(9, kafkatest.JoinRequest("g", ""))
	add(3, kafkatest.JoinRequest("g", ""))
	add(5, kafkatest.SyncRequest(&kmsg.JoinGroupResponse{MemberID: "m", Generation: 1}, "g", "a"))
	add(5, kafkatest.LeaveRequest("g", "m", "@i"))
	add(8, kafkatest.OffsetCommitRequest("g", "a", 0, 1))
	add(10, kafkatest.OffsetFetchRequest("g", "a", 0))
	add(6, &kmsg.DescribeGroupsRequest{Groups: []string{"g"}})
	add(5, &kmsg.ListGroupsRequest{StatesFilter: []string{"Empty"}})
	add(2, &kmsg.UpdateFeaturesRequest{FeatureUpdates: []kmsg.UpdateFeaturesRequestFeatureUpdate{kafkatest.FeatureUpdate(1, true, kafkatest.SafeDowngrade)}})
	add(0, &kmsg.UnregisterBrokerRequest{BrokerID: 1})
	add(0, &kmsg.GetTelemetrySubscriptionsRequest{ClientInstanceID: [16]byte{1}})
	add(0, &kmsg.PushTelemetryRequest{ClientInstanceID: [16]byte{2}, SubscriptionID: 1, Metrics: kafkatest.GaugeData("a", 1)})
	add(3, &kmsg.CreateACLsRequest{Creations: make([]kmsg.CreateACLsRequestCreation, 2)})
	add(3, &kmsg.CreateDelegationTokenRequest{})
	add(3, &kmsg.DeleteGroupsRequest{Groups: []string{"g", "h"}})

	b := fuzzBroker(f, false)
	// The id of a topic is random, so inputs have a placeholder for it.
	topic := scriptTopic{"jobs", [16]byte([]byte("the id of topic "))}
	var topicID [16]byte
	for _, r := range groupRequests(topic) {
		low, high, _ := b.router.Supports(r.Key())
		add(low, r)
		add(high, r)
	}
	f.Fuzz(func(t *testing.T, key, version int16, body []byte) {
		if key >= kmsg.ConsumerGroupHeartbeat.Int16() && topicID == [16]byte{} {
			c := kafkatest.Dial(t, b.Addr())
			topicID = c.CreateTopic(topic.name, 1).TopicID
			c.FindCoordinator("consumers")
		}
		if key > 1 {
			handleFuzzed(t, b, key, version, bytes.ReplaceAll(body, topic.id[:], topicID[:]))
		}
	})
}

// groupRequests returns a request of each API of consumer groups and share groups, in an order in which they succeed.
func groupRequests(topic scriptTopic) []kmsg.Request {
	consumer := consumerMember{group: "consumers", id: "m"}
	worker := shareMember{group: "workers", id: "m", topic: topic}
	acknowledge := worker.acknowledgeRequest(ack(0, 1, ackAccept, ackRelease))
	acknowledge.ShareSessionEpoch = 2
	return []kmsg.Request{
		consumer.request(withRebalanceTimeout(1000), subscribing(topic), withRegex("a.*"), withAssignor("range"),
			owningNothing),
		consumer.request(atEpoch(2), owning(topic, 0)),
		&kmsg.ConsumerGroupDescribeRequest{Groups: []string{consumer.group}},
		alterShareOffsetsRequest(worker.group, topic, 0, 0),
		deleteShareOffsetsRequest(worker.group, topic),
		worker.heartbeat(0, topic),
		&kmsg.ShareGroupDescribeRequest{GroupIDs: []string{worker.group}},
		worker.fetchRequest(expectingNothing),
		worker.fetchRequest(expectingNothing, atSessionEpoch(1), acknowledging(ack(0, 0, ackReject))),
		acknowledge,
		shareOffsetsRequest(worker.group, topic, 0),
		&kmsg.InitializeShareGroupStateRequest{GroupID: "state", Topics: []kmsg.InitializeShareGroupStateRequestTopic{
			{TopicID: topic.id, Partitions: make([]kmsg.InitializeShareGroupStateRequestTopicPartition, 1)}}},
		&kmsg.WriteShareGroupStateRequest{GroupID: "state", Topics: []kmsg.WriteShareGroupStateRequestTopic{
			{TopicID: topic.id, Partitions: []kmsg.WriteShareGroupStateRequestTopicPartition{
				{StateBatches: make([]kmsg.WriteShareGroupStateRequestTopicPartitionStateBatch, 2)}}}}},
		&kmsg.ReadShareGroupStateRequest{GroupID: "state", Topics: []kmsg.ReadShareGroupStateRequestTopic{
			{TopicID: topic.id, Partitions: make([]kmsg.ReadShareGroupStateRequestTopicPartition, 1)}}},
		&kmsg.ReadShareGroupStateSummaryRequest{GroupID: "state", Topics: []kmsg.ReadShareGroupStateSummaryRequestTopic{
			{TopicID: topic.id, Partitions: make([]kmsg.ReadShareGroupStateSummaryRequestTopicPartition, 1)}}},
		&kmsg.DeleteShareGroupStateRequest{GroupID: "state", Topics: []kmsg.DeleteShareGroupStateRequestTopic{
			{TopicID: topic.id, Partitions: make([]kmsg.DeleteShareGroupStateRequestTopicPartition, 1)}}},
	}
}

// FuzzOrders gives a broker of a cluster what a controller may say. Whatever it was told before, it answers
// each request that is meant for it.
func FuzzOrders(f *testing.F) {
	for version := range int16(9) {
		for _, r := range []kmsg.Request{kafkatest.LeaderAndISRRequest(version, "a", [16]byte{1}, kafkatest.SoleReplica(0, 0, 3)), kafkatest.UpdateMetadataRequest(version, "a", [16]byte{1}, kafkatest.PartitionState(0, brokertest.Neighbour, 4)),
			kafkatest.UpdateMetadataRequest(version, "a", [16]byte{1}, kafkatest.PartitionState(0, kafkatest.LeaderDeleting, replica.EpochDeleting)), kafkatest.StopReplicaRequest(version, "a", 0, replica.EpochDeleting, true),
			&kmsg.ControlledShutdownRequest{BrokerID: 7}} {
			if r.SetVersion(version); version <= r.MaxVersion() {
				f.Add(r.Key(), version, r.AppendTo(nil))
			}
		}
	}
	forLaterEpoch := &kmsg.UpdateMetadataRequest{Version: 5, BrokerEpoch: math.MaxInt64}
	f.Add(forLaterEpoch.Key(), forLaterEpoch.Version, forLaterEpoch.AppendTo(nil))
	b := fuzzBroker(f, true)
	f.Fuzz(func(t *testing.T, key, version int16, body []byte) {
		if key >= 4 && key <= 7 {
			b.fence.SetControllerEpoch(0)
			handleFuzzed(t, b, key, version, body)
		}
	})
}

// handleFuzzed has a body that parses handled, and the answer checked.
func handleFuzzed(t *testing.T, b *fuzzedBroker, key, version int16, body []byte) {
	if low, high, ok := b.router.Supports(key); !ok || version < low || version > high {
		return
	}
	r := cmp.Or(peers.NewBody(key, version), twophase.NewBody(key, version), kmsg.RequestForKey(key))
	r.SetVersion(version)
	if r.ReadFrom(body) != nil {
		return
	}
	cheap(r)
	conn := &wire.ConnInfo{Listener: "PLAINTEXT", Local: &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 9092}, Remote: &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 5}}
	reply := b.Handle(t.Context(), &wire.Request{Key: key, Version: version, Body: r, Conn: conn, Wake: func() {}})
	if reply.Pending != nil {
		reply.Pending.Cancel()
		return
	}
	if strings.Contains(reply.Close, "it is for broker epoch") {
		return // a controller would take any response as final
	}
	if reply.Body == nil {
		t.Fatalf("key %d v%d: no answer: %s", key, version, reply.Close)
	}
	var p wire.Payload
	reply.Body.Encode(&p, version)
	resp := r.ResponseKind()
	if err := resp.ReadFrom(p.Buf); err != nil {
		t.Fatalf("key %d v%d: answer does not parse: %v", key, version, err)
	}
}

// cheap takes the cost out of requests that make thousands of partitions, as many as Kafka makes in one request: each is a directory with files that are
// synced, 10,000 take 13 seconds. They are checked to the last field and not carried out.
func cheap(r kmsg.Request) {
	const few = 8
	switch r := r.(type) {
	case *kmsg.CreateTopicsRequest:
		total := 0
		for i := range r.Topics {
			total += max(1, int(r.Topics[i].NumPartitions), len(r.Topics[i].ReplicaAssignment))
		}
		r.ValidateOnly = r.ValidateOnly || total > few
	case *kmsg.CreatePartitionsRequest:
		for i := range r.Topics {
			r.ValidateOnly = r.ValidateOnly || r.Topics[i].Count > few
		}
	case *kmsg.LeaderAndISRRequest:
		for i := range r.PartitionStates {
			r.PartitionStates[i].Partition %= few
		}
		for _, t := range r.TopicStates {
			for i := range t.PartitionStates {
				t.PartitionStates[i].Partition %= few
			}
		}
	case *kmsg.UpdateMetadataRequest:
		for i := range r.PartitionStates {
			r.PartitionStates[i].Partition %= few
		}
		for _, t := range r.TopicStates {
			for i := range t.PartitionStates {
				t.PartitionStates[i].Partition %= few
			}
		}
	}
}

func appendToList() kmsg.IncrementalAlterConfigsRequestResourceConfig {
	return kafkatest.Append("cleanup.policy", "compact")
}

type fuzzedBroker struct {
	*broker.Broker
	router *api.Router
	fence  *controlapi.Fence
}

// fuzzBroker is a broker that is stopped at the end.
func fuzzBroker(f *testing.F, shared bool) *fuzzedBroker {
	b := new(fuzzedBroker)
	hook := func(pointer any) {
		switch part := pointer.(type) {
		case *testhook.Cluster:
			part.Controlled = shared
		case **api.Router:
			b.router = *part
		case **controlapi.Fence:
			b.fence = *part
		}
	}
	settings := map[string]string{"log.dirs": f.TempDir(), "listeners": "PLAINTEXT://127.0.0.1:0", kafkatest.TwoPhaseSetting: "true"}
	var err error
	if b.Broker, err = broker.New(broker.Config{Settings: settings, TestHook: hook}); err != nil {
		f.Fatal(err)
	}
	if err := b.Start(f.Context()); err != nil {
		f.Fatal(err)
	}
	f.Cleanup(func() {
		if err := b.Shutdown(context.Background()); err != nil {
			f.Error(err)
		}
	})
	return b
}
