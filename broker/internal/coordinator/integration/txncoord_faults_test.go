package integration_test

import (
	"fmt"
	"sync"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/testkit/waittest"
	"gregor/log/batch"
	"gregor/log/vfs/faultfs"
	"gregor/wire"
)

// TestTransactionTimeout: a transaction that takes too long is aborted by itself, its producer hears of it and can go
// on.
func TestTransactionTimeout(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b, c := brokertest.StartTxns(t, t.TempDir(), "transaction.abort.timed.out.transaction.cleanup.interval.ms", "20")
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
		waittest.Until(t, func() error { return waittest.Equal(b.LastStable("out", 0), 2) })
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
	})
}

// TestTransactionsComeBack: what is open stays open over a clean stop and a kill, what was decided is finished.
func TestTransactionsComeBack(t *testing.T) {
	for name, stop := range map[string]func(*brokertest.Broker){"stop": (*brokertest.Broker).Stop, "kill": (*brokertest.Broker).Kill} {
		brokertest.Subtest(t, name, func(t testing.TB) {
			dir := t.TempDir()
			b, c := brokertest.StartTxns(t, dir)
			c.AutoCreate("out")
			p := c.InitTxn("t", true)
			if got := p.Write(12, "out", 0, "a"); got != 0 {
				t.Fatalf("write: error %d", got)
			}
			if got := p.CommitTxnOffset(5, "g", "out", 5); got != 0 {
				t.Fatalf("offset: error %d", got)
			}
			stop(b)
			b, c = brokertest.StartTxns(t, dir)
			p.Client = c
			p.Producer.Sequence = 1
			b.AwaitCoordinators()
			f := kafkatest.OffsetFetchRequest("g", "out", 0)
			f.RequireStable = true
			if got := kafkatest.Do[*kmsg.OffsetFetchResponse](c, 7, f).Topics[0].Partitions[0].ErrorCode; got != kerr.UnstableOffsetCommit.Code {
				t.Errorf("offset in the transaction: error %d", got)
			}
			if got := kafkatest.Retry(t, func() int16 { return p.Write(12, "out", 0, "b") }); got != 0 {
				t.Fatalf("write: error %d", got)
			}
			if got := b.LastStable("out", 0); got != 0 {
				t.Errorf("last stable offset is %d", got)
			}
			if got := p.End(true); got != 0 {
				t.Fatalf("end: error %d", got)
			}
			stop(b) // markers may not be written yet
			b, c = brokertest.StartTxns(t, dir)
			waittest.For(t, func() bool { // a marker may be there twice
				log := b.Topic("out").Partition(0).Log
				return log.LastStable() >= 3 && log.LastStable() == log.EndOffset()
			})
			waittest.Until(t, func() error { return waittest.Equal(c.FetchOffset("g", "out").Offset, 5) })
			if got := fmt.Sprint(c.CommittedValues("out", 0)); got != "[a b]" {
				t.Errorf("a reader gets %v", got)
			}
		})
	}
}

// txnOnFaults is a broker on a disk that may fail, with a topic "out" and a producer of transactions.
func txnOnFaults(t testing.TB) (*faultfs.FS, *brokertest.Broker, *kafkatest.TxnClient) {
	t.Helper()
	b, faults := brokertest.StartFaulty(t, t.TempDir(), kafkatest.QuickGroups("transaction.state.log.num.partitions", "1")...)
	c := b.Dial()
	c.FindTxnCoordinator("t")
	c.AutoCreate("out")
	return faults, b, c.InitTxn("t", true)
}

// TestEnlistingOutlivesConnection: a producer goes while its batch waits for the partition to be in the transaction.
// What the connection lent is used for others by then; the partition is put into the transaction all the same.
func TestEnlistingOutlivesConnection(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		faults, b, p := txnOnFaults(t)
		c := p.Client
		gate := make(chan struct{})
		ungate := sync.OnceFunc(func() { close(gate) })
		t.Cleanup(ungate)
		faults.Add(faultfs.Rule{Match: brokertest.SyncsRecords, Block: gate})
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
		waittest.Until(t, func() error { return waittest.Equal(b.LastStable("out", 0), 2) })
		if got := fmt.Sprint(c.CommittedValues("out", 0)); got != "[b]" {
			t.Errorf("a reader gets %v", got)
		}
	})
}

// TestTransactionOnFullDisk: nothing of what is refused happened, epochs do not run out, and all goes on when there is
// room.
func TestTransactionOnFullDisk(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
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
		waittest.Until(t, func() error { return waittest.Equal(b.LastStable("out", 0), 2) })
	})
}

// TestMarkerOnFullDisk: a decision stands, its marker is written when there is room.
func TestMarkerOnFullDisk(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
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
		if got := b.LastStable("out", 0); got != 0 {
			t.Errorf("last stable offset is %d without a marker", got)
		}
		if got := p.Write(12, "out", 0, "b"); got != kerr.ConcurrentTransactions.Code {
			t.Errorf("next transaction: error %d", got)
		}
		room()
		waittest.Until(t, func() error { return waittest.Equal(b.LastStable("out", 0), 2) })
	})
}

// TestDeletedTopicInTransaction: markers to a topic that is gone are given up, the rest of the transaction ends.
func TestDeletedTopicInTransaction(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b, c := brokertest.StartTxns(t, t.TempDir())
		c.AutoCreate("out")
		c.AutoCreate("gone")
		p := c.InitTxn("t", true)
		for _, topic := range []string{"out", "gone"} {
			if got := p.Write(12, topic, 0, "a"); got != 0 {
				t.Fatalf("write: error %d", got)
			}
		}
		b.DeleteTopic("gone")
		if got := p.End(true); got != 0 {
			t.Fatalf("end: error %d", got)
		}
		waittest.Until(t, func() error { return waittest.Equal(b.LastStable("out", 0), 2) })
		if got := kafkatest.Retry(t, func() int16 { return p.Write(12, "out", 0, "b") }); got != 0 {
			t.Errorf("next transaction: error %d", got)
		}
	})
}
