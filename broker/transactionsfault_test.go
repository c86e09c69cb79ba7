package broker

import (
	"context"
	"fmt"
	"sync"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/kafkatest"
	"gregor/broker/internal/replica"
	"gregor/log/batch"
	"gregor/log/vfs"
	"gregor/log/vfs/faultfs"
	"gregor/wire"
)

// TestTransactionTimeout: a transaction that takes too long is aborted by itself, its producer hears of it and can go on.
func TestTransactionTimeout(t *testing.T) {
	b, c := txnBroker(t, t.TempDir(), "transaction.abort.timed.out.transaction.cleanup.interval.ms", "20")
	c.AutoCreate("out")
	p := &kafkatest.TxnClient{Client: c, TransactionalID: "t"}
	r := kafkatest.InitProducerIDRequest(&p.TransactionalID, -1, -1)
	r.TransactionTimeoutMillis = 50
	resp := kafkatest.Do[*kmsg.InitProducerIDResponse](c, 4, r)
	p.Producer = batch.Producer{ID: resp.ProducerID, Epoch: resp.ProducerEpoch}
	if got := p.AddPartitions("out", 0); got != 0 {
		t.Fatalf("add: error %d", got)
	}
	if got := p.Write(9, "out", 0, "a"); got != 0 {
		t.Fatalf("write: error %d", got)
	}
	kafkatest.WaitFor(t, func() bool { return b.stable("out", 0) == 2 })
	p.Producer.Sequence++
	if got := p.Write(9, "out", 0, "b"); got != kerr.InvalidProducerEpoch.Code {
		t.Errorf("write after the timeout: error %d", got)
	}
	if got := p.End(true); got != kerr.ProducerFenced.Code {
		t.Errorf("commit after the timeout: error %d", got)
	}
	again := kafkatest.InitProducerIDRequest(&p.TransactionalID, p.Producer.ID, p.Producer.Epoch)
	again.TransactionTimeoutMillis = 60_000
	if got := kafkatest.Do[*kmsg.InitProducerIDResponse](c, 4, again); got.ErrorCode != 0 || got.ProducerEpoch != 1 {
		t.Errorf("going on after the timeout: %+v", got)
	}
	if got := c.CommittedValues("out", 0); got != nil {
		t.Errorf("a reader gets %v", got)
	}
}

// TestTransactionsComeBack: what is open stays open over a clean stop and a kill, what was decided is finished.
func TestTransactionsComeBack(t *testing.T) {
	for name, stop := range map[string]func(*testBroker){"stop": (*testBroker).stopClean, "kill": (*testBroker).abandon} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			b, c := txnBroker(t, dir)
			c.AutoCreate("out")
			p := c.InitTxn("t", true)
			if got := p.Write(12, "out", 0, "a"); got != 0 {
				t.Fatalf("write: error %d", got)
			}
			if got := p.CommitTxnOffset(5, "g", "out", 5); got != 0 {
				t.Fatalf("offset: error %d", got)
			}
			stop(b)
			b, c = txnBroker(t, dir)
			p.Client = c
			p.Producer.Sequence = 1
			kafkatest.WaitFor(t, func() bool { return loaded(b) })
			f := kafkatest.OffsetFetchRequest("g", "out", 0)
			f.RequireStable = true
			if got := kafkatest.Do[*kmsg.OffsetFetchResponse](c, 7, f).Topics[0].Partitions[0].ErrorCode; got != kerr.UnstableOffsetCommit.Code {
				t.Errorf("offset in the transaction: error %d", got)
			}
			if got := kafkatest.Retry(t, func() int16 { return p.Write(12, "out", 0, "b") }); got != 0 {
				t.Fatalf("write: error %d", got)
			}
			if got := b.stable("out", 0); got != 0 {
				t.Errorf("last stable offset is %d", got)
			}
			if got := p.End(true); got != 0 {
				t.Fatalf("end: error %d", got)
			}
			stop(b) // markers may not be written yet
			b, c = txnBroker(t, dir)
			kafkatest.WaitFor(t, func() bool { // a marker may be there twice
				log := b.catalog.ByName("out").Partition(0).Log
				return log.LastStable() >= 3 && log.LastStable() == log.EndOffset()
			})
			kafkatest.WaitFor(t, func() bool { return c.FetchOffset("g", "out").Offset == 5 })
			if got := fmt.Sprint(c.CommittedValues("out", 0)); got != "[a b]" {
				t.Errorf("a reader gets %v", got)
			}
		})
	}
}

// txnOnFaults is a broker on a disk that may fail, with a topic "out" and a producer of transactions.
func txnOnFaults(t *testing.T) (*faultfs.FS, *testBroker, *kafkatest.TxnClient) {
	t.Helper()
	faults := faultfs.New(vfs.OS())
	b := newBroker(t, Config{FS: faults}, t.TempDir(), kafkatest.QuickGroups("transaction.state.log.num.partitions", "1")...)
	if err := b.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(b.stopClean)
	c := b.dial()
	c.FindTxnCoordinator("t")
	c.AutoCreate("out")
	return faults, b, c.InitTxn("t", true)
}

// TestEnlistingOutlivesConnection: a producer goes while its batch waits for the partition to be in the transaction. What the connection lent is used
// for others by then; the partition is put into the transaction all the same.
func TestEnlistingOutlivesConnection(t *testing.T) {
	faults, b, p := txnOnFaults(t)
	c := p.Client
	gate := make(chan struct{})
	ungate := sync.OnceFunc(func() { close(gate) })
	t.Cleanup(ungate)
	faults.Add(faultfs.Rule{Kind: faultfs.Sync, Path: "*.log", Block: gate})
	faults.Add(faultfs.Rule{Kind: faultfs.SyncAll, Block: gate})
	r := p.BatchRequest("out", 0, "a")
	r.SetVersion(12)
	woken := make(chan struct{}, 9)
	req := &wire.Request{Key: r.Key(), Version: 12, Body: r, Conn: &wire.ConnInfo{}, Wake: func() { woken <- struct{}{} }}
	reply := b.Handle(t.Context(), req)
	if reply.Pending == nil {
		t.Fatalf("the batch does not wait: %+v", reply)
	}
	reply.Pending.Cancel()
	*req = wire.Request{} // as the connection's end does
	ungate()
	<-woken
	if got := p.Write(12, "out", 0, "b"); got != 0 {
		t.Errorf("write by the next connection: error %d", got)
	}
	if got := p.End(true); got != 0 {
		t.Errorf("end: error %d", got)
	}
	kafkatest.WaitFor(t, func() bool { return b.stable("out", 0) == 2 })
	if got := fmt.Sprint(c.CommittedValues("out", 0)); got != "[b]" {
		t.Errorf("a reader gets %v", got)
	}
}

// TestTransactionOnFullDisk: nothing of what is refused happened, epochs do not run out, and all goes on when there is room.
func TestTransactionOnFullDisk(t *testing.T) {
	faults, b, p := txnOnFaults(t)
	c := p.Client
	full := func(pattern string, during func()) {
		room := faults.Add(faultfs.Rule{Kind: faultfs.Write, Path: pattern, Err: syscall.ENOSPC})
		during()
		room()
	}
	full("*.log", func() {
		if got := p.Write(12, "out", 0, "a"); got != kerr.NotEnoughReplicas.Code {
			t.Errorf("write: error %d", got)
		}
		r := kafkatest.InitProducerIDRequest(&p.TransactionalID, -1, -1)
		r.TransactionTimeoutMillis = 60_000
		for range 3 {
			if got := kafkatest.Do[*kmsg.InitProducerIDResponse](c, 4, r); got.ErrorCode != kerr.NotCoordinator.Code {
				t.Errorf("init: %+v", got)
			}
		}
	})
	if got := p.Write(12, "out", 0, "a"); got != 0 {
		t.Fatalf("write with room again: error %d", got)
	}
	full("*.log", func() {
		if got := p.End(true); got != kerr.NotCoordinator.Code {
			t.Errorf("end: error %d", got)
		}
	})
	epoch := p.Producer.Epoch
	if got := p.End(true); got != 0 || p.Producer.Epoch != epoch+1 {
		t.Fatalf("end with room again: error %d, epoch %d after %d", got, p.Producer.Epoch, epoch)
	}
	kafkatest.WaitFor(t, func() bool { return b.stable("out", 0) == 2 })
}

// TestMarkerOnFullDisk: a decision stands, its marker is written when there is room.
func TestMarkerOnFullDisk(t *testing.T) {
	faults, b, p := txnOnFaults(t)
	if got := p.Write(12, "out", 0, "a"); got != 0 {
		t.Fatalf("write: error %d", got)
	}
	tried := make(chan struct{}, 100)
	room := faults.Add(faultfs.Rule{Kind: faultfs.Write, Path: "/out-0/0000", Err: syscall.ENOSPC, Entered: tried})
	if got := p.End(true); got != 0 {
		t.Fatalf("end: error %d", got)
	}
	<-tried
	<-tried
	if got := b.stable("out", 0); got != 0 {
		t.Errorf("last stable offset is %d without a marker", got)
	}
	if got := p.Write(12, "out", 0, "b"); got != kerr.ConcurrentTransactions.Code {
		t.Errorf("next transaction: error %d", got)
	}
	room()
	kafkatest.WaitFor(t, func() bool { return b.stable("out", 0) == 2 })
}

// TestDeletedTopicInTransaction: markers to a topic that is gone are given up, the rest of the transaction ends.
func TestDeletedTopicInTransaction(t *testing.T) {
	b, c := txnBroker(t, t.TempDir())
	c.AutoCreate("out")
	c.AutoCreate("gone")
	p := c.InitTxn("t", true)
	for _, topic := range []string{"out", "gone"} {
		if got := p.Write(12, topic, 0, "a"); got != 0 {
			t.Fatalf("write: error %d", got)
		}
	}
	if err := b.deleteTopics(context.Background(), []*replica.Topic{b.catalog.ByName("gone")}); err != nil {
		t.Fatal(err)
	}
	if got := p.End(true); got != 0 {
		t.Fatalf("end: error %d", got)
	}
	kafkatest.WaitFor(t, func() bool { return b.stable("out", 0) == 2 })
	if got := kafkatest.Retry(t, func() int16 { return p.Write(12, "out", 0, "b") }); got != 0 {
		t.Errorf("next transaction: error %d", got)
	}
}

// TestTransactionsLoading: while a partition of __transaction_state is read, every answer is one that clients retry on.
func TestTransactionsLoading(t *testing.T) {
	b, c := txnBroker(t, t.TempDir())
	c.AutoCreate("out")
	p := c.InitTxn("t", true)
	for _, part := range b.txns.all() {
		part.state.Store(stateLoading)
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
}

// TestTransactionalProduceRefusals: batches that say they are of a transaction and are not.
func TestTransactionalProduceRefusals(t *testing.T) {
	b, c := txnBroker(t, t.TempDir(), "num.partitions", "2")
	c.AutoCreate("out")
	p, q := c.InitTxn("t", false), c.InitTxn("u", false)
	if p.AddPartitions("out", 0) != 0 || q.AddPartitions("out", 1) != 0 {
		t.Fatal("partitions were not added")
	}
	one := func(x *kafkatest.TxnClient, partition int32) *kmsg.ProduceRequest {
		var w batch.Builder
		w.Reset(batch.Options{LeaderEpoch: -1, Producer: &x.Producer, Transactional: true})
		w.Append(1, nil, []byte("a"))
		raw, err := w.Finish(nil)
		if err != nil {
			t.Fatal(err)
		}
		r := kafkatest.ProduceRequest("out", partition, -1, raw)
		r.TransactionID = &x.TransactionalID
		return r
	}
	r := one(p, 0)
	r.TransactionID = nil
	if got := kafkatest.Do[*kmsg.ProduceResponse](c, 9, r).Topics[0].Partitions[0].ErrorCode; got != kerr.TransactionalIDAuthorizationFailed.Code {
		t.Errorf("without an id: error %d", got)
	}
	for _, version := range []int16{9, 12} {
		r, other := one(p, 0), one(q, 1)
		r.Topics[0].Partitions = append(r.Topics[0].Partitions, other.Topics[0].Partitions...)
		for _, got := range kafkatest.Do[*kmsg.ProduceResponse](c, version, r).Topics[0].Partitions {
			if got.ErrorCode != kerr.InvalidProducerIDMapping.Code {
				t.Errorf("v%d, of two producers: error %d", version, got.ErrorCode)
			}
		}
	}
	stranger := one(q, 1)
	stranger.TransactionID = &p.TransactionalID
	if got := kafkatest.Do[*kmsg.ProduceResponse](c, 9, stranger).Topics[0].Partitions[0].ErrorCode; got != kerr.InvalidProducerIDMapping.Code {
		t.Errorf("of another id: error %d", got)
	}
	if got := b.catalog.ByName("out").Partition(0).Log.EndOffset(); got != 0 {
		t.Errorf("log end is %d", got)
	}
}

// TestWithoutVerification: with transaction.partition.verification.enable=false old clients may write to any partition, as in Kafka.
func TestWithoutVerification(t *testing.T) {
	_, c := txnBroker(t, t.TempDir(), "transaction.partition.verification.enable", "false")
	c.AutoCreate("out")
	p := &kafkatest.TxnClient{Client: c, TransactionalID: "nobody", Producer: batch.Producer{ID: 7}}
	if got := p.Write(9, "out", 0, "a"); got != 0 {
		t.Errorf("write: error %d", got)
	}
	if got := p.Write(12, "out", 0, "a"); got != kerr.InvalidProducerIDMapping.Code {
		t.Errorf("v12 write: error %d", got)
	}
}
