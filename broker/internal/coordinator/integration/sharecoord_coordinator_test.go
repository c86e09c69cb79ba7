package integration_test

import (
	"slices"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/coordinator"
	"gregor/broker/internal/coordinator/sharecoord/sharestate"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/config"
	"gregor/internal/testkit/waittest"
	"gregor/log/batch"
	"gregor/log/vfs/faultfs"
)

// growLog writes more than a partition may have before it is pruned. The state has the offsets 0 to 1999 afterwards.
func growLog(n node, key sharestate.Key) {
	var change sharestate.State
	for round := range int64(60) {
		change = sharestate.State{StateEpoch: 1}
		for offset := round % 2; offset < 2000; offset += 2 {
			change.Batches = append(change.Batches, accepted(offset).Batches...)
		}
		done := make(chan *kerr.Error, 1)
		n.client.Write(key, change, func(err *kerr.Error) { done <- err })
		wantError(n.T, "write", await(n.T, done), nil)
	}
}

func TestPruningKeepsIdleAndDropsDeletedState(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		dir := t.TempDir()
		n := start(t, dir)
		keys := n.newKeys("t", 3)
		busy, idle, deleted := keys[0], keys[1], keys[2:]
		wantError(t, "write", await(t, n.accept(idle, 0)), nil)
		wantError(t, "deletion", n.client.Delete(t.Context(), deleted)[0], nil)
		end := n.stateLog().EndOffset()
		growLog(n, busy)
		waittest.For(t, func() bool { return n.stateLog().StartOffset() > end })
		n.Stop()

		n = start(t, dir)
		n.wantAccepted(busy, 1999)
		n.wantAccepted(idle, 0)
		if got := n.coordinator().Stored(); got != 2 || n.stateLog().StartOffset() <= end {
			t.Errorf("%d share-partitions in a log that starts at %d", got, n.stateLog().StartOffset())
		}
	})
}

func TestUnknownRecordsAreKept(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		dir := t.TempDir()
		n := start(t, dir)
		key := n.newKeys("t", 1)[0]
		newer := []sharestate.Record{{Key: []byte{0, 9}, Value: []byte{0, 0}}}
		if _, _, err := coordinator.Append(n.coordinator().Shards()[0].Log, batch.Options{}, newer); err != nil {
			t.Fatal(err)
		}
		n.Stop()

		n = start(t, dir)
		growLog(n, key)
		n.wantAccepted(key, 1999)
		if start := n.stateLog().StartOffset(); start > 0 {
			t.Errorf("the log was pruned to offset %d", start)
		}
	})
}

func TestStateOfDeletedTopicsIsRemoved(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		dir := t.TempDir()
		b, faults := brokertest.StartFaulty(t, dir, settings()...)
		n := nodeOf(b)
		kept := n.newKeys("kept", 1)[0]
		n.newKeys("first", 2)
		n.newKeys("second", 3)
		wantError(t, "write", await(t, n.accept(kept, 0)), nil)
		n.DeleteTopic("first")
		waittest.Until(t, func() error { return waittest.Equal(n.coordinator().Stored(), 4) })

		makeRoom := faults.Add(faultfs.Rule{Kind: faultfs.Write, Path: replica.ShareStateTopic, Err: syscall.ENOSPC})
		n.DeleteTopic("second") // its tombstones fail, so the next load has to notice
		makeRoom()
		n.Dial().CreateTopic("second", 3)
		n.Stop()

		n = start(t, dir)
		n.wantAccepted(kept, 0)
		waittest.Until(t, func() error { return waittest.Equal(n.coordinator().Stored(), 1) })
	})
}

func TestFindCoordinator(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		const key = "s1:x2av587XSj6bkWa6rwZkuQ:0"
		n := start(t, t.TempDir(), "share.coordinator.state.topic.num.partitions", "7")
		c := n.Dial()
		_, _, code := c.Coordinator(5, coordinator.ShareKey, key)
		kafkatest.WantCode(t, "version 5", code, kerr.InvalidRequest)
		_, _, code = c.Coordinator(6, coordinator.ShareKey, "s1")
		kafkatest.WantCode(t, "a group id as the key", code, kerr.InvalidRequest)
		if _, at, code := c.Coordinator(6, coordinator.ShareKey, key); code != 0 || at != n.Addr() {
			t.Errorf("coordinator %q, error %d", at, code)
		}
		if p, _ := n.coordinator().PartitionFor(key); p != 6 {
			t.Errorf("partition %d, Kafka 4.4.0 chooses 6", p)
		}
		record := kafkatest.Batch(t, batch.None, kafkatest.NewRecord("k", "v", 0))
		code = c.Produce(replica.ShareStateTopic, 0, record).ErrorCode
		kafkatest.WantCode(t, "producing to the topic", code, kerr.InvalidTopicException)
	})
}

// errorCodes sends each request of the coordinator for one key.
func errorCodes(c *kafkatest.Client, key sharestate.Key) []int16 {
	id := key.TopicID
	return []int16{
		kafkatest.Do[*kmsg.InitializeShareGroupStateResponse](c, 0, &kmsg.InitializeShareGroupStateRequest{
			GroupID: key.Group, Topics: []kmsg.InitializeShareGroupStateRequestTopic{
				{TopicID: id, Partitions: make([]kmsg.InitializeShareGroupStateRequestTopicPartition, 1)}},
		}).Topics[0].Partitions[0].ErrorCode,
		kafkatest.Do[*kmsg.ReadShareGroupStateResponse](c, 0, &kmsg.ReadShareGroupStateRequest{
			GroupID: key.Group, Topics: []kmsg.ReadShareGroupStateRequestTopic{
				{TopicID: id, Partitions: make([]kmsg.ReadShareGroupStateRequestTopicPartition, 1)}},
		}).Topics[0].Partitions[0].ErrorCode,
		kafkatest.Do[*kmsg.WriteShareGroupStateResponse](c, 0, &kmsg.WriteShareGroupStateRequest{
			GroupID: key.Group, Topics: []kmsg.WriteShareGroupStateRequestTopic{
				{TopicID: id, Partitions: make([]kmsg.WriteShareGroupStateRequestTopicPartition, 1)}},
		}).Topics[0].Partitions[0].ErrorCode,
		kafkatest.Do[*kmsg.ReadShareGroupStateSummaryResponse](c, 0, &kmsg.ReadShareGroupStateSummaryRequest{
			GroupID: key.Group, Topics: []kmsg.ReadShareGroupStateSummaryRequestTopic{
				{TopicID: id, Partitions: make([]kmsg.ReadShareGroupStateSummaryRequestTopicPartition, 1)}},
		}).Topics[0].Partitions[0].ErrorCode,
		kafkatest.Do[*kmsg.DeleteShareGroupStateResponse](c, 0, &kmsg.DeleteShareGroupStateRequest{
			GroupID: key.Group, Topics: []kmsg.DeleteShareGroupStateRequestTopic{
				{TopicID: id, Partitions: make([]kmsg.DeleteShareGroupStateRequestTopicPartition, 1)}},
		}).Topics[0].Partitions[0].ErrorCode,
	}
}

func TestRequestsNeedClusterAction(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		n := start(t, t.TempDir(), append(brokertest.WithUsers("admin", "alice"),
			"authorizer.class.name", config.StandardAuthorizer, "super.users", "User:admin")...)
		admin, alice := n.DialAs("admin"), n.DialAs("alice")
		key := sharestate.Key{Group: "g", TopicID: admin.CreateTopic("t", 1).TopicID}
		wantAll := func(c *kafkatest.Client, key sharestate.Key, code int16) {
			t.Helper()
			if got := errorCodes(c, key); !slices.Equal(got, slices.Repeat([]int16{code}, len(got))) {
				t.Errorf("errors %v, want %d", got, code)
			}
		}
		_, _, code := alice.Coordinator(6, coordinator.ShareKey, key.String())
		kafkatest.WantCode(t, "FindCoordinator", code, kerr.ClusterAuthorizationFailed)
		wantAll(alice, key, kerr.ClusterAuthorizationFailed.Code)
		wantAll(admin, key, kerr.NotCoordinator.Code) // alice has not had the topic created

		admin.Coordinator(6, coordinator.ShareKey, key.String())
		wantAll(admin, key, 0)
		wantAll(admin, sharestate.Key{TopicID: key.TopicID}, kerr.InvalidRequest.Code)
	})
}
