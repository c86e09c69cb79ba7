package integration_test

import (
	"fmt"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/coordinator"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/log/vfs/faultfs"
)

// TestLoading: while a partition is read its groups answer so, but heartbeats are good, and lists are not short.
func TestLoading(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b, c := brokertest.StartGroups(t, t.TempDir())
		c.AutoCreate("t")
		for _, p := range b.Groups().Shards() {
			p.SetLoading()
		}
		loading := kerr.CoordinatorLoadInProgress.Code
		h := kmsg.NewPtrHeartbeatRequest()
		h.Group = "g"
		if got := kafkatest.Do[*kmsg.HeartbeatResponse](c, 4, h).ErrorCode; got != 0 {
			t.Errorf("heartbeat: error %d", got)
		}
		if got := kafkatest.Do[*kmsg.JoinGroupResponse](c, 9, kafkatest.JoinRequest("g", "")).ErrorCode; got != loading {
			t.Errorf("join: error %d", got)
		}
		if got := c.CommitOffset("g", "t", 1); got != loading {
			t.Errorf("commit: error %d", got)
		}
		for v := int16(0); v <= 9; v++ {
			got := kafkatest.Do[*kmsg.OffsetFetchResponse](c, v, kafkatest.OffsetFetchRequest("g", "t", 0))
			switch {
			case v < 2 && got.Topics[0].Partitions[0].ErrorCode != loading, v >= 2 && v < 8 && (got.ErrorCode != loading || len(got.Topics) > 0),
				v >= 8 && got.Groups[0].ErrorCode != loading:
				t.Errorf("fetch v%d: %+v", v, got)
			}
		}
		if got := kafkatest.Do[*kmsg.ListGroupsResponse](c, 4, kmsg.NewPtrListGroupsRequest()).ErrorCode; got != loading {
			t.Errorf("list: error %d", got)
		}
		d := kmsg.NewPtrDescribeGroupsRequest()
		d.Groups = []string{"g"}
		if got := kafkatest.Do[*kmsg.DescribeGroupsResponse](c, 5, d).Groups[0].ErrorCode; got != loading {
			t.Errorf("describe: error %d", got)
		}
	})
}

// TestTransactionsLoading: while a partition of __transaction_state is read, every answer is one that clients retry on.
func TestTransactionsLoading(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b, c := brokertest.StartTxns(t, t.TempDir())
		c.AutoCreate("out")
		p := c.InitTxn("t", true)
		for _, part := range b.Transactions().Shards() {
			part.SetLoading()
		}
		loading := kerr.CoordinatorLoadInProgress.Code
		r := kafkatest.InitProducerIDRequest(&p.TransactionalID, -1, -1)
		r.TransactionTimeoutMillis = 1000
		e := kmsg.NewPtrEndTxnRequest()
		e.TransactionalID = p.TransactionalID
		a := kmsg.NewPtrAddOffsetsToTxnRequest()
		a.TransactionalID, a.Group = p.TransactionalID, "g"
		d := kmsg.NewPtrDescribeTransactionsRequest()
		d.TransactionalIDs = []string{p.TransactionalID}
		add := kmsg.NewPtrAddPartitionsToTxnRequest()
		add.TransactionalID, add.Topics = p.TransactionalID, []kmsg.AddPartitionsToTxnRequestTopic{{Topic: "out", Partitions: []int32{0}}}
		for what, got := range map[string]int16{
			"init":           kafkatest.Do[*kmsg.InitProducerIDResponse](c, 4, r).ErrorCode,
			"end":            kafkatest.Do[*kmsg.EndTxnResponse](c, 5, e).ErrorCode,
			"add":            kafkatest.Do[*kmsg.AddPartitionsToTxnResponse](c, 3, add).Topics[0].Partitions[0].ErrorCode,
			"add offsets":    kafkatest.Do[*kmsg.AddOffsetsToTxnResponse](c, 3, a).ErrorCode,
			"describe":       kafkatest.Do[*kmsg.DescribeTransactionsResponse](c, 0, d).TransactionStates[0].ErrorCode,
			"list":           kafkatest.Do[*kmsg.ListTransactionsResponse](c, 2, kmsg.NewPtrListTransactionsRequest()).ErrorCode,
			"offset commit":  p.CommitTxnOffset(5, "g", "out", 1),
			"offset commit2": p.CommitTxnOffset(3, "g", "out", 1),
		} {
			if got != loading {
				t.Errorf("%s: error %d", what, got)
			}
		}
		if got := p.CommitTxnOffset(1, "g", "out", 1); got != kerr.CoordinatorNotAvailable.Code {
			t.Errorf("offset commit v1: error %d", got)
		}
		for _, version := range []int16{9, 11, 12} {
			if got := p.Write(version, "out", 0, "a"); got != kerr.NotEnoughReplicas.Code {
				t.Errorf("write v%d: error %d", version, got)
			}
		}
	})
}

// TestLostWhileLoading: a load ends when its partition goes away, and what it read is dropped; gained, lost and gained
// again in a row ends well.
func TestLostWhileLoading(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b, faults := brokertest.StartFaulty(t, t.TempDir(), kafkatest.QuickGroups()...)
		c := b.Dial()
		c.FindCoordinator("g")
		c.AutoCreate("t")
		c.CommitOffset("a", "t", 5)
		at := int32(coordinator.PartitionForKey("a", 4))
		lose := func(epoch int32) { b.SetLeader(replica.OffsetsTopic, at, brokertest.Neighbour, epoch) }
		gain := func(epoch int32) { b.SetLeader(replica.OffsetsTopic, at, b.NodeID(), epoch) }

		gate, entered := make(chan struct{}), make(chan struct{}, 100)
		release := faults.Add(faultfs.Rule{Kind: faultfs.Read, Path: fmt.Sprintf("%s-%d/", replica.OffsetsTopic, at), Block: gate, Entered: entered})
		lose(1)
		gain(2)
		<-entered
		if got := c.CommitOffset("a", "t", 6); got != kerr.CoordinatorLoadInProgress.Code {
			t.Errorf("commit during the load: error %d", got)
		}
		loading := b.Groups().At("a")
		lose(3)
		if got := c.CommitOffset("a", "t", 6); got != kerr.NotCoordinator.Code {
			t.Errorf("commit after the loss: error %d", got)
		}
		gain(4)
		lose(5)
		release()
		close(gate)
		b.AwaitCoordinators()
		if loading.Slot("a") != nil || b.Groups().At("a") != nil {
			t.Error("the group is there")
		}
		if got := c.CommitOffset("a", "t", 6); got != kerr.NotCoordinator.Code {
			t.Errorf("commit when another broker leads: error %d", got)
		}
		gain(6)
		b.AwaitCoordinators()
		if got := c.FetchOffset("a", "t").Offset; got != 5 {
			t.Errorf("offset is %d", got)
		}
	})
}

// TestLoadWaitsForTheDisk: what was on its way to the disk when the partition went away counts when it is there, not
// before: a power cut could take it back.
func TestLoadWaitsForTheDisk(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b, faults := brokertest.StartWithoutCommitLog(t, kafkatest.QuickGroups("offsets.topic.num.partitions", "1")...)
		c := b.Dial()
		c.FindCoordinator("g")
		c.AutoCreate("t")
		c.CommitOffset("a", "t", 1)
		gate, entered := make(chan struct{}), make(chan struct{}, 100)
		ungate := sync.OnceFunc(func() { close(gate) })
		t.Cleanup(ungate)
		faults.Add(faultfs.Rule{Match: brokertest.SyncsRecords, Block: gate, Entered: entered})
		commit := kafkatest.OffsetCommitRequest("a", "t", 0, 2)
		commit.SetVersion(8)
		c.Send(commit)
		<-entered
		b.SetLeader(replica.OffsetsTopic, 0, brokertest.Neighbour, 1)
		if got := c.Receive(commit, c.CorrelationID).(*kmsg.OffsetCommitResponse).Topics[0].Partitions[0].ErrorCode; got != kerr.NotCoordinator.Code {
			t.Errorf("commit: error %d", got)
		}
		b.SetLeader(replica.OffsetsTopic, 0, b.NodeID(), 2)
		for range 100 { // a load that did not wait would take no longer
			if got := c.FetchOffset("a", "t"); got.ErrorCode != kerr.CoordinatorLoadInProgress.Code {
				t.Fatalf("before the disk has it: offset %d, error %d", got.Offset, got.ErrorCode)
			}
		}
		ungate()
		b.AwaitCoordinators()
		if got := c.FetchOffset("a", "t").Offset; got != 2 {
			t.Errorf("offset is %d", got)
		}
	})
}

// TestMarkerWhileGroupsLoad: Apache Kafka's coordinators repeat a marker after few errors; after
// COORDINATOR_LOAD_IN_PROGRESS they forget the transaction, which stays open.
func TestMarkerWhileGroupsLoad(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b, faults := brokertest.StartFaulty(t, t.TempDir(), kafkatest.QuickGroups("offsets.topic.num.partitions", "1")...)
		c := b.Dial()
		c.FindCoordinator("g")
		c.AutoCreate("t")
		c.CommitOffset("g", "t", 5)
		gate, entered := make(chan struct{}), make(chan struct{}, 100)
		release := faults.Add(faultfs.Rule{Kind: faultfs.Read, Path: replica.OffsetsTopic + "-0/", Block: gate, Entered: entered})
		b.SetLeader(replica.OffsetsTopic, 0, brokertest.Neighbour, 1)
		b.SetLeader(replica.OffsetsTopic, 0, b.NodeID(), 2)
		<-entered
		if got := c.WriteMarker(replica.OffsetsTopic, 1, true); got != kerr.NotLeaderForPartition.Code {
			t.Errorf("marker during the load: error %d", got)
		}
		release()
		close(gate)
		b.AwaitCoordinators()
		if got := c.WriteMarker(replica.OffsetsTopic, 1, true); got != 0 {
			t.Errorf("marker after the load: error %d", got)
		}
	})
}
