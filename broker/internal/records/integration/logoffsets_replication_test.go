package integration_test

import (
	"bytes"
	"errors"
	"fmt"
	"runtime"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/replication/lostend"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/testkit/waittest"
	"gregor/log"
	"gregor/log/batch"
)

const replicatedTopic = brokertest.ReplicatedTopic

func wantOffset(b *brokertest.Replicated, version int16, replicaID int32, timestamp, offset int64, want *kerr.Error) {
	b.T.Helper()
	r := kafkatest.ListOffsetsRequest(replicatedTopic, timestamp, 0)
	r.ReplicaID, r.Topics[0].Partitions[0].MaxNumOffsets = replicaID, 1
	got := b.Call(version, r).Response().(*kmsg.ListOffsetsResponse).Topics[0].Partitions[0]
	if len(got.OldStyleOffsets) > 0 {
		got.Offset = got.OldStyleOffsets[0]
	}
	what := fmt.Sprintf("v%d of replica %d at %d", version, replicaID, timestamp)
	kafkatest.WantCode(b.T, what, got.ErrorCode, want)
	if got.Offset != offset {
		b.T.Errorf("%s: offset %d, want %d", what, got.Offset, offset)
	}
}

func TestListOffsetsOfReplicas(t *testing.T) {
	b := brokertest.StartReplicated(t, broker.Config{})
	b.Write("a", "b")
	b.Commit(1)
	for _, version := range []int16{0, 1, 7} {
		wantOffset(b, version, -1, kafkatest.TimeLatest, 1, nil)
		wantOffset(b, version, 1, kafkatest.TimeLatest, 2, nil)
	}
	b.Elect(1, 2, 0, 1, 2)
	for _, version := range []int16{0, 1, 7} {
		wantOffset(b, version, -1, kafkatest.TimeLatest, -1, kerr.NotLeaderForPartition)
		wantOffset(b, version, 2, kafkatest.TimeLatest, -1, kerr.NotLeaderForPartition)
		wantOffset(b, version, -2, kafkatest.TimeLatest, 2, nil)
	}
}

func TestListOffsetsOfNewLeader(t *testing.T) {
	const maxTimestamp = -3
	b := brokertest.StartReplicated(t, broker.Config{})
	b.Write("a", "b")
	b.Commit(1)
	b.Elect(1, 2, 0, 1, 2)
	b.Elect(0, 3, 0, 1, 2)
	future := kafkatest.NowMillis() + 3_600_000
	wantOffset(b, 5, -1, kafkatest.TimeLatest, -1, kerr.OffsetNotAvailable)
	wantOffset(b, 4, -1, kafkatest.TimeLatest, -1, kerr.LeaderNotAvailable)
	wantOffset(b, 7, -1, maxTimestamp, -1, kerr.OffsetNotAvailable)
	wantOffset(b, 7, -1, future, -1, kerr.OffsetNotAvailable)
	wantOffset(b, 7, -1, 0, 0, nil)
	wantOffset(b, 7, -1, kafkatest.TimeEarliest, 0, nil)
	wantOffset(b, 7, 1, kafkatest.TimeLatest, 2, nil)
	wantOffset(b, 0, -1, kafkatest.TimeLatest, -1, kerr.LeaderNotAvailable)
	wantOffset(b, 0, -1, kafkatest.TimeEarliest, 0, nil)
	b.Commit(2)
	wantOffset(b, 0, -1, kafkatest.TimeLatest, 2, nil)
	wantOffset(b, 5, -1, kafkatest.TimeLatest, 2, nil)
	wantOffset(b, 7, -1, future, -1, nil)
}

func listStableEnd(b *brokertest.Replicated) kmsg.ListOffsetsResponseTopicPartition {
	r := kafkatest.ListOffsetsRequest(replicatedTopic, kafkatest.TimeLatest, 0)
	r.IsolationLevel = 1
	return b.Call(7, r).Response().(*kmsg.ListOffsetsResponse).Topics[0].Partitions[0]
}

// Retention may delete the beginning of an open transaction, which pushes the stable end up to the log start. A
// follower that is elected before it hears of that start has a lower stable end.
func TestStableEndWaitsUntilFollowersHaveTheLogStart(t *testing.T) {
	b := brokertest.StartReplicated(t, broker.Config{}, "min.insync.replicas", "2")
	b.Write("a")
	b.Commit(1)
	want := func(what string, offset int64, code *kerr.Error) {
		t.Helper()
		got := listStableEnd(b)
		kafkatest.WantCode(t, what, got.ErrorCode, code)
		if got.Offset != offset {
			t.Errorf("%s: the stable end is %d, want %d", what, got.Offset, offset)
		}
	}
	moveStart := func(start int64) {
		t.Helper()
		if err := b.Partition().Log.MoveStart(start); err != nil {
			t.Fatal(err)
		}
	}
	report := func(follower int32, start int64) {
		r := b.FollowerFetch(12, follower, 4)
		r.Topics[0].Partitions[0].LogStartOffset = start
		b.Call(12, r).Response()
	}
	moveStart(1)
	want("an empty log without a transaction", 1, nil)

	var open batch.Builder
	open.Reset(batch.Options{Producer: &batch.Producer{ID: 7}, Transactional: true})
	open.Append(kafkatest.NowMillis(), nil, []byte("open"))
	records, err := open.Finish(nil)
	if err != nil {
		t.Fatal(err)
	}
	header, err := batch.ReadHeader(records)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := b.Partition().Log.Append(records, header, log.AppendOptions{LeaderEpoch: 1}); err != nil {
		t.Fatal(err)
	}
	b.Write("b", "c")
	b.Commit(4)
	report(1, 1)
	report(2, 1)
	want("the transaction begins at the start", 1, nil)

	moveStart(3)
	want("no follower has the start", -1, kerr.OffsetNotAvailable)
	wantOffset(b, 7, -1, kafkatest.TimeLatest, 4, nil)
	report(1, 3)
	want("one follower lacks the start", -1, kerr.OffsetNotAvailable)
	report(2, 3)
	want("both followers have the start", 3, nil)

	moveStart(4)
	report(1, 4)
	want("all records are deleted", -1, kerr.OffsetNotAvailable)
	b.Elect(0, 2, 0, 1)
	report(1, 4)
	want("the other follower has left the ISR", 4, nil)

	b.Elect(0, 3, 0)
	want("a follower outside the ISR is eligible", -1, kerr.OffsetNotAvailable)
	b.Elect(0, 4, 0, 1)
	report(1, 4)
	want("the ISR has its minimum again", 4, nil)
}

func TestStableEndWithoutATransactionDoesNotWaitForEligibleReplicas(t *testing.T) {
	b := brokertest.StartReplicated(t, broker.Config{}, "min.insync.replicas", "2")
	b.Write("a")
	b.Commit(1)
	b.Elect(0, 2, 0)
	b.Write("b")
	if err := b.Partition().Log.MoveStart(1); err != nil {
		t.Fatal(err)
	}
	got := listStableEnd(b)
	kafkatest.WantCode(t, "the stable end", got.ErrorCode, nil)
	if got.Offset != 1 {
		t.Errorf("the stable end is %d, want 1", got.Offset)
	}
}

// awaitCall waits until some goroutine is in a function.
func awaitCall(t *testing.T, function string) {
	t.Helper()
	stacks := make([]byte, 4<<20)
	waittest.Until(t, func() error {
		if !bytes.Contains(stacks[:runtime.Stack(stacks, true)], []byte(function+"(")) {
			return fmt.Errorf("no goroutine is in %s", function)
		}
		return nil
	})
}

func TestNewLeaderThatIsReplacedDuringALookupListsNoEnd(t *testing.T) {
	b := brokertest.StartReplicated(t, broker.Config{})
	b.Write("a", "b")
	b.Commit(1)
	b.Elect(-1, 2, 0, 1, 2)
	b.Elect(0, 3, 0, 1, 2)
	var running sync.WaitGroup
	// A slow append holds up the change of the role, and that holds up the lookup.
	errGivenUp := errors.New("the append is given up")
	_, err := b.Partition().Log.AppendSet(3, func(int64) ([]byte, error) {
		running.Go(func() { b.Elect(-1, 4, 0, 1, 2) })
		awaitCall(t, "(*Partition).follow")
		running.Go(func() {
			kafkatest.WantCode(t, "the lookup", listStableEnd(b).ErrorCode, kerr.OffsetNotAvailable)
		})
		awaitCall(t, "(*Partition).EpochStart")
		return nil, errGivenUp
	})
	running.Wait()
	if !errors.Is(err, errGivenUp) {
		t.Errorf("the append ends with %v", err)
	}
}

func TestEpochEndsForFollowers(t *testing.T) {
	b := brokertest.StartReplicated(t, broker.Config{})
	b.Write("a", "b")
	b.Elect(0, 3, 0, 1, 2)
	b.Write("c")
	want := func(current, epoch int32, want string) {
		t.Helper()
		r := kafkatest.LeaderEpochRequest(replicatedTopic, 0, current, epoch)
		r.ReplicaID = 1
		p := b.Call(4, r).Response().(*kmsg.OffsetForLeaderEpochResponse).Topics[0].Partitions[0]
		if got := fmt.Sprint(p.ErrorCode, p.LeaderEpoch, p.EndOffset); got != want {
			t.Errorf("epoch %d under %d: got %s, want %s", epoch, current, got, want)
		}
	}
	want(3, 1, "0 1 2")
	want(3, 2, "0 1 2")
	want(3, 3, "0 3 3")
	want(3, 4, "0 -1 -1")
	b.Elect(2, 4, 0, 1, 2)
	want(3, 3, fmt.Sprint(kerr.FencedLeaderEpoch.Code, -1, -1))
	want(4, 3, fmt.Sprint(kerr.NotLeaderForPartition.Code, -1, -1))
	want(5, 3, fmt.Sprint(kerr.UnknownLeaderEpoch.Code, -1, -1))
}

func TestDeleteRecordsWaitsForFollowers(t *testing.T) {
	b := brokertest.StartReplicated(t, broker.Config{})
	b.Write("a", "b", "c", "d", "e")
	b.Commit(4)
	start := func(offset int64, timeoutMillis int32) *brokertest.Exchange {
		r := kafkatest.DeleteRecordsRequest(replicatedTopic, 0, offset)
		r.TimeoutMillis = timeoutMillis
		return b.Call(2, r)
	}
	report := func(follower int32, logStart int64) {
		r := b.FollowerFetch(12, follower, 4)
		r.Topics[0].Partitions[0].LogStartOffset = logStart
		b.Call(12, r).Response()
	}
	want := func(c *brokertest.Exchange, want *kerr.Error, low int64) {
		t.Helper()
		got := c.Response().(*kmsg.DeleteRecordsResponse).Topics[0].Partitions[0]
		kafkatest.WantCode(t, "delete", got.ErrorCode, want)
		if got.LowWatermark != low {
			t.Errorf("low watermark is %d, want %d", got.LowWatermark, low)
		}
	}
	const hour = 3_600_000
	want(start(5, hour), kerr.OffsetOutOfRange, -1)

	call := start(1, hour)
	report(1, 1)
	call.Expire().WantWaiting("a follower has the record")
	report(2, 1)
	want(call.Expire(), nil, 1)

	want(start(2, 1).Expire(), kerr.RequestTimedOut, 1)
	want(start(2, hour).Interrupt(), kerr.NotLeaderForPartition, -1)

	call = start(3, hour)
	report(1, 3)
	b.Cluster().Update(func(s *cluster.Snapshot) { s.Brokers = s.Brokers[:2] })
	call.Expire().WantWaiting("a member of the ISR has the record")
	b.Elect(0, 2, 0, 1)
	report(1, 3)
	// Only one poll: it has the trim stored in the background, so a second one could already succeed.
	call.WantWaiting("the replica that is down could be elected, and the metadata lacks the trim")
	keeper := brokertest.Part[*lostend.Keeper](b.Broker)
	waittest.For(t, func() bool { return keeper.KeepStart(b.Partition(), 3) })
	want(call.Expire(), nil, 3)

	call = start(-1, hour).WantWaiting("a follower has the record")
	b.Elect(1, 3, 0, 1)
	want(call.Expire(), kerr.NotLeaderForPartition, -1)
}

// A move can leave one replica, on a broker that has not stored the new start yet.
func TestDeleteRecordsFailsWhenTheOnlyReplicaMovesAway(t *testing.T) {
	b := brokertest.StartReplicated(t, broker.Config{})
	b.Write("a", "b")
	b.Commit(2)
	r := kafkatest.DeleteRecordsRequest(replicatedTopic, 0, 1)
	r.TimeoutMillis = 3_600_000
	call := b.Call(2, r).WantWaiting("the followers have the record")
	moved := controller.Partition{Replicas: []int32{1}, Leader: 1, LeaderEpoch: 2, ISR: []int32{1}}
	b.Apply(replica.Update{
		Name: replicatedTopic, ID: b.Partition().Topic.ID, Config: map[string]string{}, Lead: true, Complete: true,
		Partitions: map[int32]replica.PartitionUpdate{0: {Partition: moved}},
	})
	got := call.Expire().Response().(*kmsg.DeleteRecordsResponse).Topics[0].Partitions[0]
	kafkatest.WantCode(t, "delete", got.ErrorCode, kerr.NotLeaderForPartition)
}

func TestDeleteRecordsNeedsMinISR(t *testing.T) {
	b := brokertest.StartReplicated(t, broker.Config{}, "min.insync.replicas", "2")
	b.Write("a", "b")
	b.Commit(2)
	b.Cluster().Update(func(s *cluster.Snapshot) { s.Brokers = s.Brokers[:1] })
	b.Elect(0, 2, 0)
	r := kafkatest.DeleteRecordsRequest(replicatedTopic, 0, 1)
	r.TimeoutMillis = 1
	got := b.Call(2, r).Expire().Response().(*kmsg.DeleteRecordsResponse).Topics[0].Partitions[0]
	kafkatest.WantCode(t, "delete", got.ErrorCode, kerr.RequestTimedOut)
	if start := b.Partition().Log.StartOffset(); start != 1 {
		t.Errorf("the leader starts at %d, want 1, because a trim must still free its disk", start)
	}
}

func TestFollowerDescribesProducers(t *testing.T) {
	b := brokertest.StartReplicated(t, broker.Config{})
	record := kafkatest.NewRecord("k", "v", kafkatest.NowMillis())
	records := kafkatest.ProducerBatch(t, batch.None, 5, 0, 0, record)
	b.Call(9, kafkatest.ProduceRequest(replicatedTopic, 0, 1, records)).Response()
	b.Elect(1, 2, 0, 1, 2)
	r := kmsg.NewPtrDescribeProducersRequest()
	r.Topics = []kmsg.DescribeProducersRequestTopic{{Topic: replicatedTopic, Partitions: []int32{0}}}
	got := b.Call(0, r).Response().(*kmsg.DescribeProducersResponse).Topics[0].Partitions[0]
	if got.ErrorCode != 0 || len(got.ActiveProducers) != 1 {
		t.Errorf("got %+v", got)
	}
}
