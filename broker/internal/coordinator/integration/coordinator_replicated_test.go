package integration_test

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/replication/isr"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/testkit/waittest"
	"gregor/log"
	"gregor/log/batch"
)

const (
	offsets = replica.OffsetsTopic
	txnLog  = replica.TransactionsTopic
	// The groups "a" and "b" are in these partitions of __consumer_offsets.
	partitionOfA, partitionOfB = 1, 0
)

// leader is a broker whose followers and controller the test plays. Topic "t" and the internal topics have one replica
// until the test calls elect. A partition needs two in-sync replicas.
type leader struct {
	*brokertest.Replicated
	*kafkatest.Client
	t testing.TB
}

func startLeader(t testing.TB) *leader {
	b := brokertest.StartReplicated(t, broker.Config{}, kafkatest.QuickGroups("offsets.topic.num.partitions", "2",
		"transaction.state.log.num.partitions", "1", "offsets.commit.timeout.ms", "3600000")...)
	l := &leader{b, b.Dial(), t}
	l.FindTxnCoordinator("x")
	l.AutoCreate("t")
	for _, topic := range []string{offsets, txnLog, "t"} {
		l.Replicated.SetTopicConfig(topic, "min.insync.replicas", "2")
	}
	return l
}

// elect gives a partition the replicas 0, 1 and 2, with this leader, leader epoch and ISR.
func (l *leader) elect(topic string, n, leader, epoch int32, inSync ...int32) {
	state := controller.Partition{Replicas: []int32{0, 1, 2}, Leader: leader, LeaderEpoch: epoch, ISR: inSync}
	state.Version = epoch
	l.Apply(replica.Update{
		Name: topic, ID: l.Topic(topic).ID, Lead: true,
		Partitions: map[int32]replica.PartitionUpdate{n: {Partition: state}},
	})
}

func (l *leader) log(topic string, n int32) *log.Log { return l.Topic(topic).Partition(n).Log }

// replicate lets the other in-sync replicas fetch all of a partition, and waits for the high watermark.
func (l *leader) replicate(topic string, n int32) {
	l.t.Helper()
	p := l.Topic(topic).Partition(n)
	end := p.Log.EndOffset()
	for _, id := range p.Leadership().ISR[1:] {
		claim := isr.Fetch{Replica: id, BrokerEpoch: -1, LeaderEpoch: p.LeaderEpoch(), Offset: end}
		brokertest.Must(l.t, p.NoteFetch(claim, time.Now()))
	}
	waittest.For(l.t, func() bool { return p.Log.HighWatermark() >= end })
}

func (l *leader) startCommit(group string, offset int64) *brokertest.Exchange {
	return l.Call(8, kafkatest.OffsetCommitRequest(group, "t", 0, offset))
}

func (l *leader) want(what string, e *brokertest.Exchange, want *kerr.Error) {
	l.t.Helper()
	var code int16
	switch r := e.Response().(type) {
	case *kmsg.OffsetCommitResponse:
		code = r.Topics[0].Partitions[0].ErrorCode
	case *kmsg.SyncGroupResponse:
		code = r.ErrorCode
	case *kmsg.DeleteGroupsResponse:
		code = r.Groups[0].ErrorCode
	case *kmsg.OffsetDeleteResponse:
		code = r.ErrorCode
	case *kmsg.EndTxnResponse:
		code = r.ErrorCode
	case *kmsg.AddPartitionsToTxnResponse:
		code = r.Topics[0].Partitions[0].ErrorCode
	case *kmsg.WriteTxnMarkersResponse:
		code = r.Markers[0].Topics[0].Partitions[0].ErrorCode
	default:
		l.t.Fatalf("%s: unexpected %T", what, r)
	}
	kafkatest.WantCode(l.t, what, code, want)
}

func (l *leader) wantOffset(group string, want int64, err *kerr.Error) {
	l.t.Helper()
	got := l.FetchOffset(group, "t")
	if kafkatest.WantCode(l.t, "offset of "+group, got.ErrorCode, err); err == nil && got.Offset != want {
		l.t.Errorf("group %s has offset %d, want %d", group, got.Offset, want)
	}
}

func (l *leader) awaitOffset(group string, want int64) {
	l.t.Helper()
	waittest.For(l.t, func() bool { got := l.FetchOffset(group, "t"); return got.ErrorCode == 0 && got.Offset == want })
}

func TestCommitWaitsForFollowersAcrossEpochs(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		l := startLeader(t)
		l.CommitOffset("a", "t", 1)
		shard := l.Groups().At("a")
		l.elect(offsets, partitionOfA, 0, 1, 0, 1, 2)
		commit := l.startCommit("a", 2).WantWaiting("no follower has it")
		l.elect(offsets, partitionOfA, 0, 2, 0, 1)
		l.wantOffset("a", 1, nil)
		l.replicate(offsets, partitionOfA)
		l.want("commit", commit, nil)
		l.wantOffset("a", 2, nil)
		if l.Groups().At("a") != shard {
			t.Error("the shard was loaded again")
		}
	})
}

func TestFollowersHighWatermarkCompletesNoWrite(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		l := startLeader(t)
		l.elect(offsets, partitionOfA, 0, 1, 0, 1, 2)
		resume := make(chan struct{})
		l.Groups().Stall(resume) // the runtime first looks at the write when the high watermark has passed it
		commit := l.startCommit("a", 2).WantWaiting("no follower has it")
		l.elect(offsets, partitionOfA, 1, 2, 0, 1, 2)
		p := l.Topic(offsets).Partition(partitionOfA)
		waittest.Until(t, func() error { return waittest.Equal(p.Log.DurableEnd(), 1) })
		brokertest.Must(t, p.Leadership().Follower.SetHighWatermark(1))
		close(resume)
		l.want("commit", commit, kerr.NotCoordinator)
		l.wantOffset("a", 0, kerr.NotCoordinator)
		if l.AwaitCoordinators(); l.Groups().At("a") != nil {
			t.Error("a follower has a shard")
		}
	})
}

func TestCommitThatTimedOutTakesEffectLater(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		l := startLeader(t)
		l.CommitOffset("a", "t", 1)
		l.elect(offsets, partitionOfA, 0, 1, 0, 1, 2)
		commit := l.startCommit("a", 2)
		l.elect(offsets, partitionOfA, 0, 2, 0)
		l.Groups().AwaitLoop()
		l.want("commit before the ISR shrank", commit.Expire(), kerr.CoordinatorNotAvailable)

		end := l.log(offsets, partitionOfA).EndOffset()
		l.want("commit with too few replicas", l.startCommit("a", 3), kerr.CoordinatorNotAvailable)
		if got := l.log(offsets, partitionOfA).EndOffset(); got != end {
			t.Errorf("the rejected commit moved the log end from %d to %d", end, got)
		}
		l.wantOffset("a", 1, nil)

		l.elect(offsets, partitionOfA, 0, 3, 0, 1)
		l.replicate(offsets, partitionOfA)
		l.awaitOffset("a", 2)
	})
}

func TestDeletionsTimeOutAndTakeEffectLater(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		removeOffset := kmsg.NewPtrOffsetDeleteRequest()
		removeOffset.Group = "a"
		removeOffset.Topics = []kmsg.OffsetDeleteRequestTopic{
			{Topic: "t", Partitions: make([]kmsg.OffsetDeleteRequestTopicPartition, 1)}}
		for _, r := range []kmsg.Request{&kmsg.DeleteGroupsRequest{Groups: []string{"a"}}, removeOffset} {
			l := startLeader(t)
			l.CommitOffset("a", "t", 1)
			l.elect(offsets, partitionOfA, 0, 1, 0, 1, 2)
			l.want(kmsg.NameForKey(r.Key()), l.Call(0, r).Expire(), kerr.CoordinatorNotAvailable)
			l.replicate(offsets, partitionOfA)
			l.awaitOffset("a", -1)
		}
	})
}

// A leader whose SyncGroup timed out may come back with another assignment. The members must get the one that the next
// coordinator loads.
func TestRepeatedAssignment(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		l := startLeader(t)
		l.elect(offsets, partitionOfA, 0, 1, 0, 1, 2)
		joined := l.Join(3, kafkatest.JoinRequest("a", ""))
		l.want("first sync", l.Call(3, kafkatest.SyncRequest(joined, "a", "first")).Expire(), kerr.CoordinatorNotAvailable)
		again := l.Call(3, kafkatest.SyncRequest(joined, "a", "second")).WantWaiting("no follower has the assignment")
		l.replicate(offsets, partitionOfA)
		told := again.Response().(*kmsg.SyncGroupResponse)

		l.elect(offsets, partitionOfA, 1, 2, 0, 1, 2)
		l.elect(offsets, partitionOfA, 0, 3, 0, 1, 2)
		l.AwaitCoordinators()
		loaded := l.DescribeGroup("a", 0).Members[0].MemberAssignment
		if told.ErrorCode != 0 || string(told.MemberAssignment) != string(loaded) {
			t.Errorf("the member was told %q (error %d), the log has %q", told.MemberAssignment, told.ErrorCode, loaded)
		}
	})
}

func TestJoinOutlastsTheCommitTimeout(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		l := startLeader(t)
		l.Member("a")
		l.elect(offsets, partitionOfA, 0, 1, 0, 1, 2)
		l.Call(3, kafkatest.JoinRequest("a", "")).Expire().Expire().WantWaiting("the other member has not joined again")
	})
}

func TestLoadWaitsForFollowersAndDelaysNoOtherShard(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		l := startLeader(t)
		l.CommitOffset("b", "t", 7)
		l.elect(offsets, partitionOfA, 0, 1, 0, 1, 2)
		commit := l.startCommit("a", 2)
		l.elect(offsets, partitionOfA, 1, 2, 0, 1, 2)
		l.elect(offsets, partitionOfA, 0, 3, 0, 1, 2)
		l.want("commit", commit, kerr.NotCoordinator)

		l.elect(offsets, partitionOfB, 1, 1, 0, 1, 2)
		l.elect(offsets, partitionOfB, 0, 2, 0, 1, 2)
		l.awaitOffset("b", 7)
		l.wantOffset("a", 0, kerr.CoordinatorLoadInProgress)

		l.replicate(offsets, partitionOfA)
		l.awaitOffset("a", 2)
	})
}

func endRequest(p *kafkatest.TxnClient, commit bool) *kmsg.EndTxnRequest {
	return &kmsg.EndTxnRequest{
		TransactionalID: p.TransactionalID, ProducerID: p.Producer.ID, ProducerEpoch: p.Producer.Epoch, Commit: commit}
}

// beginTxn writes one record to topic "t" in a transaction.
func (l *leader) beginTxn() *kafkatest.TxnClient {
	p := l.InitTxn("x", false)
	kafkatest.WantCode(l.t, "add", p.AddPartitions("t", 0), nil)
	kafkatest.WantCode(l.t, "write", p.Write(9, "t", 0, "v"), nil)
	return p
}

func (l *leader) txnState() string {
	r := &kmsg.DescribeTransactionsRequest{TransactionalIDs: []string{"x"}}
	return kafkatest.Do[*kmsg.DescribeTransactionsResponse](l.Client, 0, r).TransactionStates[0].State
}

func TestDecisionThatTimedOutStands(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		l := startLeader(t)
		p := l.beginTxn()
		l.elect(txnLog, 0, 0, 1, 0, 1, 2)
		commit := l.Call(4, endRequest(p, true))
		l.elect(txnLog, 0, 0, 2, 0)
		l.Transactions().AwaitLoop()
		l.want("commit", commit.Expire(), kerr.CoordinatorNotAvailable)
		l.want("abort with too few replicas", l.Call(4, endRequest(p, false)), kerr.CoordinatorNotAvailable)
		l.elect(txnLog, 0, 0, 3, 0, 1)
		l.want("abort while the commit is in flight", l.Call(4, endRequest(p, false)), kerr.ConcurrentTransactions)
		if end := l.log("t", 0).EndOffset(); end != 1 {
			t.Errorf("a marker was written before the decision was committed: log end %d", end)
		}

		l.replicate(txnLog, 0)
		waittest.Until(t, func() error { return waittest.Equal(l.txnState(), "CompleteCommit") })
		endAgain := func(name string, commit bool, want *kerr.Error) {
			stored := l.log(txnLog, 0).EndOffset()
			again := l.Call(4, endRequest(p, commit))
			waittest.For(t, func() bool { return l.log(txnLog, 0).EndOffset() > stored })
			again.WantWaiting("the coordinator has not shown that it still leads")
			l.replicate(txnLog, 0)
			l.want(name, again, want)
		}
		endAgain("abort", false, kerr.InvalidTxnState)
		endAgain("commit again", true, nil)
		if epoch := l.log("t", 0).Producers()[0].CoordinatorEpoch; epoch != 3 || l.LastStable("t", 0) != 2 {
			t.Errorf("coordinator epoch %d, last stable offset %d", epoch, l.LastStable("t", 0))
		}
	})
}

func TestAddPartitionsTimesOut(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		l := startLeader(t)
		p := l.InitTxn("x", false)
		l.elect(txnLog, 0, 0, 1, 0, 1, 2)
		add := &kmsg.AddPartitionsToTxnRequest{TransactionalID: "x", ProducerID: p.Producer.ID,
			Topics: []kmsg.AddPartitionsToTxnRequestTopic{{Topic: "t", Partitions: []int32{0}}}}
		l.want("add", l.Call(3, add).Expire(), kerr.CoordinatorNotAvailable)
		l.replicate(txnLog, 0)
		end := l.log(txnLog, 0).EndOffset()
		again := l.Call(3, add)
		waittest.For(t, func() bool { return l.log(txnLog, 0).EndOffset() > end })
		l.replicate(txnLog, 0)
		l.want("add again", again, nil)
	})
}

func TestMarkersCountWhenReplicated(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		l := startLeader(t)
		p := l.beginTxn()
		kafkatest.WantCode(t, "add offsets", p.AddOffsets("a"), nil)
		kafkatest.WantCode(t, "offset commit", p.CommitTxnOffset(3, "a", "t", 5), nil)
		l.elect("t", 0, 0, 1, 0)
		l.elect(offsets, partitionOfA, 0, 1, 0, 1, 2)
		kafkatest.WantCode(t, "commit", p.End(true), nil)
		waittest.Until(t, func() error { return waittest.Equal(l.log(offsets, partitionOfA).DurableEnd(), 2) })
		l.wantOffset("a", -1, nil)
		l.replicate(offsets, partitionOfA)
		l.awaitOffset("a", 5)

		l.elect("t", 0, 0, 2, 0, 1) // until now it had too few replicas for the marker
		waittest.Until(t, func() error { return waittest.Equal(l.log("t", 0).DurableEnd(), 2) })
		if state := l.txnState(); state != "PrepareCommit" {
			t.Errorf("state %s while a marker is on the leader alone", state)
		}
		l.replicate("t", 0)
		waittest.Until(t, func() error { return waittest.Equal(l.txnState(), "CompleteCommit") })
	})
}

func TestWriteTxnMarkersOnReplicatedPartition(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		l := startLeader(t)
		mark := func() *brokertest.Exchange { return l.Call(1, kafkatest.MarkerRequest("t", 1, 0, 0, true)) }
		l.elect("t", 0, 0, 1, 0, 1, 2)
		e := mark().Expire().Expire().WantWaiting("no follower has it")
		l.replicate("t", 0)
		l.want("replicated", e, nil)

		e = mark()
		l.elect("t", 0, 0, 2, 0)
		l.want("ISR shrank", e.Expire(), kerr.NotEnoughReplicasAfterAppend)
		l.want("too few replicas", mark(), kerr.NotEnoughReplicas)

		l.elect("t", 0, 0, 3, 0, 1)
		e = mark()
		l.elect("t", 0, 1, 4, 0, 1)
		l.want("leader moved", e, kerr.NotLeaderForPartition)
	})
}

func TestStuckMarkerDoesNotHoldBackTheResponse(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		l := startLeader(t)
		l.AutoCreate("healthy")
		l.elect("t", 0, 0, 1, 0, 1, 2)
		r := kafkatest.MarkerRequest("t", 1, 0, 0, true)
		r.Markers = append(r.Markers, kafkatest.MarkerRequest("healthy", 2, 0, 0, true).Markers...)
		resp := kafkatest.Do[*kmsg.WriteTxnMarkersResponse](l.Client, 1, r) // the commit timeout is an hour
		kafkatest.WantCode(t, "stuck", resp.Markers[0].Topics[0].Partitions[0].ErrorCode, kerr.RequestTimedOut)
		kafkatest.WantCode(t, "healthy", resp.Markers[1].Topics[0].Partitions[0].ErrorCode, nil)
	})
}

func TestNewLeaderLoadsWhatItHasFetched(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		from, l := startLeader(t), startLeader(t)
		from.Replicas().Forget(from.Topic("t"))
		announceTopic(from.Broker, l.Topic("t").ID) // as in one cluster
		from.CommitOffset("a", "t", 9)
		records := from.Fetch(offsets, partitionOfA, 0, 0).RecordBatches
		if _, err := batch.ReadHeader(records); err != nil {
			t.Fatal(err)
		}
		l.elect(offsets, partitionOfA, 1, 1, 0, 1, 2)
		_, err := l.Topic(offsets).Partition(partitionOfA).Leadership().Follower.Append(records, log.CopyOptions{})
		brokertest.Must(t, err)
		l.elect(offsets, partitionOfA, 0, 2, 0, 2)
		l.wantOffset("a", 0, kerr.CoordinatorLoadInProgress) // the old leader may have acknowledged it
		l.replicate(offsets, partitionOfA)
		l.awaitOffset("a", 9)
	})
}
