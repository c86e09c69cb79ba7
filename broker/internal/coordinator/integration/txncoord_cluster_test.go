package integration_test

import (
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/coordinator"
	"gregor/broker/internal/coordinator/txncoord/txn"
	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/testkit/waittest"
	"gregor/log/batch"
)

// twoBrokers are two brokers on trees of their own, so that tests say who leads what; the second is the neighbour,
// whose questions are tapped.
func twoBrokers(t testing.TB, settings ...string) (here, there *brokertest.Broker, tap *tappedClient) {
	t.Helper()
	settings = kafkatest.QuickGroups(append([]string{"transaction.state.log.num.partitions", "4"}, settings...)...)
	here = brokertest.Start(t, t.TempDir(), settings...)
	there = brokertest.New(t, broker.Config{}, t.TempDir(), append(settings, "broker.id", strconv.Itoa(brokertest.Neighbour))...)
	tap = new(tappedClient)
	brokertest.Replace(there, func(peers cluster.Client) cluster.Client {
		tap.Client = peers
		return tap
	})
	there.MustStart()
	return here, there, tap
}

// coordinatorEpoch is that of a producer's last marker in a partition.
func coordinatorEpoch(b *brokertest.Broker, topic string, partition int32, producer int64) int32 {
	for _, p := range b.Topic(topic).Partition(partition).Log.Producers() {
		if p.ProducerID == producer {
			return p.CoordinatorEpoch
		}
	}
	return -2
}

// TestTransactionCoordinatorMoves: an open transaction is refused while another broker coordinates it, and goes on when
// it is back; its markers have the new epoch.
func TestTransactionCoordinatorMoves(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b, c := brokertest.StartTxns(t, t.TempDir())
		b.AddNeighbour()
		c.AutoCreate("out")
		p := c.InitTxn("t", false)
		if got := p.AddPartitions("out", 0); got != 0 {
			t.Fatalf("add: error %d", got)
		}
		if got := p.Write(9, "out", 0, "a"); got != 0 {
			t.Fatalf("write: error %d", got)
		}
		at := int32(coordinator.PartitionForKey("t", 4))
		b.SetLeader(replica.TransactionsTopic, at, brokertest.Neighbour, 1)
		b.AwaitCoordinators()
		moved := kerr.NotCoordinator.Code
		if got := p.End(true); got != moved {
			t.Errorf("end: error %d", got)
		}
		if got := p.AddPartitions("out", 0); got != moved {
			t.Errorf("add: error %d", got)
		}
		if node, where, code := c.Coordinator(4, coordinator.TransactionKey, "t"); node != brokertest.Neighbour || where != "there:99" || code != 0 {
			t.Errorf("coordinator is %d at %s, error %d", node, where, code)
		}
		if got := kafkatest.Do[*kmsg.ListTransactionsResponse](c, 0, kmsg.NewPtrListTransactionsRequest()); got.ErrorCode != 0 || len(got.TransactionStates) != 0 {
			t.Errorf("list is %+v", got)
		}
		b.SetLeader(replica.TransactionsTopic, at, b.NodeID(), 5)
		b.AwaitCoordinators()
		if got := p.End(true); got != 0 {
			t.Fatalf("end: error %d", got)
		}
		waittest.Until(t, func() error { return waittest.Equal(b.LastStable("out", 0), 2) })
		if got := coordinatorEpoch(b, "out", 0, p.Producer.ID); got != 5 {
			t.Errorf("the marker has coordinator epoch %d", got)
		}
	})
}

// TestMarkersElsewhere: the marker of a partition that another broker leads is written there, when that broker can be
// reached.
func TestMarkersElsewhere(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		here, there, _ := twoBrokers(t, "transaction.partition.verification.enable", "false")
		c, other := here.Dial(), there.Dial()
		c.FindTxnCoordinator("t")
		other.AutoCreate("out")
		c.AutoCreate("out")
		c.AutoCreate("own")
		here.SetLeader("out", 0, brokertest.Neighbour, 0)
		p := c.InitTxn("t", false)
		for _, name := range []string{"out", "own"} {
			if got := p.AddPartitions(name, 0); got != 0 {
				t.Fatalf("add %s: error %d", name, got)
			}
		}
		q := *p
		q.Client = other
		if got := q.Write(9, "out", 0, "a"); got != 0 {
			t.Fatalf("write elsewhere: error %d", got)
		}
		if got := p.Write(9, "own", 0, "a"); got != 0 {
			t.Fatalf("write: error %d", got)
		}
		if got := p.End(true); got != 0 {
			t.Fatalf("end: error %d", got)
		}
		waittest.Until(t, func() error { return waittest.Equal(here.LastStable("own", 0), 2) })
		if got := there.LastStable("out", 0); got != 0 {
			t.Errorf("last stable offset is %d before the broker is known", got)
		}
		here.AddPeer(there, here.NodeID())
		waittest.Until(t, func() error { return waittest.Equal(there.LastStable("out", 0), 2) })
		// The next transaction begins when this one is complete.
		if got := p.AddPartitions("own", 0); got != 0 {
			t.Errorf("add: error %d", got)
		}
		if got := coordinatorEpoch(there, "out", 0, p.Producer.ID); got != 0 {
			t.Errorf("the marker has coordinator epoch %d", got)
		}
	})
}

// TestMarkerOfUnknownTopic: a topic that the metadata has and this broker does not know yet gets its marker when it
// does.
func TestMarkerOfUnknownTopic(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b, c := brokertest.StartTxns(t, t.TempDir())
		c.AutoCreate("out")
		p := c.InitTxn("t", false)
		if got := p.AddPartitions("out", 0); got != 0 {
			t.Fatalf("add: error %d", got)
		}
		if got := p.Write(9, "out", 0, "a"); got != 0 {
			t.Fatalf("write: error %d", got)
		}
		out := b.Topic("out")
		b.Replicas().Forget(out)
		if got := p.End(true); got != 0 {
			t.Fatalf("end: error %d", got)
		}
		part, _ := b.Transactions().Find("t")
		waiting := func() bool {
			state := txn.Empty
			part.Read("t", func(x *txn.Txn) { state = x.State() })
			return state == txn.PrepareCommit
		}
		waittest.For(t, waiting)
		stored, err := b.Controller().LoadTopics(t.Context(), "out")
		brokertest.Must(t, err)
		b.Apply(replica.UpdateOf(&stored[0]))
		waittest.For(t, func() bool { return b.LastStable("out", 0) == 2 && !waiting() })
	})
}

// TestTransactionLeadershipFlips: transactions go on while their coordinator's partition comes and goes. In the end all
// are over, and what was committed is there.
func TestTransactionLeadershipFlips(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b, c := brokertest.StartTxns(t, t.TempDir(), "transaction.state.log.num.partitions", "1")
		c.AutoCreate("out")
		var stop atomic.Bool
		var wg sync.WaitGroup
		committed := make([]int, 3)
		for i := range committed {
			busy := b.Dial()
			wg.Go(func() {
				for !stop.Load() {
					p, ok := tryInit(busy, fmt.Sprint("t", i))
					for n := 0; ok && !stop.Load(); n++ {
						ok = p.Write(12, "out", 0, fmt.Sprintf("%d-%d", i, committed[i])) == 0 && p.End(true) == 0
						if ok {
							committed[i]++
						}
					}
				}
			})
		}
		for epoch := int32(1); epoch <= 60; epoch += 2 {
			done := b.Topic("out").Partition(0).Log.EndOffset() + 4
			waittest.For(t, func() bool { return b.Topic("out").Partition(0).Log.EndOffset() >= done })
			b.SetLeader(replica.TransactionsTopic, 0, brokertest.Neighbour, epoch)
			if epoch%3 == 0 {
				b.AwaitCoordinators()
			}
			b.SetLeader(replica.TransactionsTopic, 0, b.NodeID(), epoch+1)
		}
		stop.Store(true)
		wg.Wait()
		b.AwaitCoordinators()
		all := 0
		for i := range committed {
			c.InitTxn(fmt.Sprint("t", i), true) // ends what is open
			all += committed[i]
		}
		log := b.Topic("out").Partition(0).Log
		waittest.Until(t, func() error { return waittest.Equal(log.LastStable(), log.EndOffset()) })
		seen := 0
		r := kafkatest.FetchRequest("out", 0, 0, 0)
		r.IsolationLevel = 1
		for r.Topics[0].Partitions[0].FetchOffset < log.EndOffset() {
			got := kafkatest.Do[*kmsg.FetchResponse](c, 12, r).Topics[0].Partitions[0]
			at, n, next := committedIn(t, got, r.Topics[0].Partitions[0].FetchOffset)
			if at == next {
				t.Fatalf("nothing at %d", at)
			}
			seen += n
			r.Topics[0].Partitions[0].FetchOffset = next
		}
		if seen < all {
			t.Errorf("%d records are committed, acknowledged were %d", seen, all)
		}
		t.Logf("%d transactions acknowledged, %d seen", all, seen)
	})
}

// tryInit takes an id, unless the coordinator is not here.
func tryInit(c *kafkatest.Client, id string) (*kafkatest.TxnClient, bool) {
	r := kafkatest.InitProducerIDRequest(&id, -1, -1)
	r.TransactionTimeoutMillis = 60_000
	resp := kafkatest.Do[*kmsg.InitProducerIDResponse](c, 4, r)
	return &kafkatest.TxnClient{Client: c, TransactionalID: id, Version2: true, Producer: batch.Producer{ID: resp.ProducerID, Epoch: resp.ProducerEpoch}}, resp.ErrorCode == 0
}

// committedIn counts the records of one answer that are not of aborted transactions, and says where to go on.
func committedIn(t testing.TB, p kmsg.FetchResponseTopicPartition, from int64) (at int64, records int, next int64) {
	t.Helper()
	aborted := make(map[int64][]int64) // first offsets by producer
	for _, a := range p.AbortedTransactions {
		aborted[a.ProducerID] = append(aborted[a.ProducerID], a.FirstOffset)
	}
	next = from
	for set := p.RecordBatches; len(set) >= batch.HeaderSize; {
		h, err := batch.ReadHeader(set)
		brokertest.Must(t, err)
		if h.Size() > len(set) {
			break
		}
		first := aborted[h.ProducerID]
		switch {
		case h.Control() && len(first) > 0 && first[0] <= h.BaseOffset:
			aborted[h.ProducerID] = first[1:]
		case h.Control():
		case len(first) == 0 || first[0] > h.BaseOffset:
			records++
		}
		next = h.LastOffset() + 1
		set = set[h.Size():]
	}
	return from, records, next
}
