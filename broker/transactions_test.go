package broker

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/kafkatest"
)

func txnBroker(t *testing.T, dir string, settings ...string) (*testBroker, *kafkatest.Client) {
	t.Helper()
	b := startBroker(t, dir, kafkatest.QuickGroups(append([]string{"transaction.state.log.num.partitions", "4"}, settings...)...)...)
	c := b.dial()
	c.FindTxnCoordinator("t")
	return b, c
}

// stable is the last stable offset of a partition.
func (b *testBroker) stable(topic string, partition int32) int64 {
	return b.catalog.ByName(topic).Partition(partition).Log.LastStable()
}

// TestTransactionByHand: what a client of transaction version 0 sends for one transaction.
func TestTransactionByHand(t *testing.T) {
	b, c := txnBroker(t, t.TempDir())
	c.AutoCreate("out")
	p := c.InitTxn("t", false)
	if got := p.Write(9, "out", 0, "early"); got != kerr.InvalidTxnState.Code {
		t.Errorf("write to a partition that is not in the transaction: error %d", got)
	}
	if got := p.Write(11, "out", 0, "early"); got != kerr.TransactionAbortable.Code {
		t.Errorf("v11 write to a partition that is not in the transaction: error %d", got)
	}
	for round := range int64(3) {
		if got := p.AddPartitions("out", 0); got != 0 {
			t.Fatalf("add: error %d", got)
		}
		if got := p.Write(9, "out", 0, "a", "b"); got != 0 {
			t.Fatalf("write: error %d", got)
		}
		p.Producer.Sequence += 2
		if got := b.stable("out", 0); got != 3*round {
			t.Errorf("last stable offset is %d before the end", got)
		}
		if got := p.AddOffsets("g"); got != 0 {
			t.Fatalf("add offsets: error %d", got)
		}
		if got := p.CommitTxnOffset(3, "g", "out", round+1); got != 0 {
			t.Fatalf("offset commit: error %d", got)
		}
		if got := c.FetchOffset("g", "out").Offset; got != round-1 && !(round == 0 && got == -1) && got != round {
			t.Errorf("offset is %d before the end", got)
		}
		if got := p.End(true); got != 0 {
			t.Fatalf("end: error %d", got)
		}
		kafkatest.WaitFor(t, func() bool { return b.stable("out", 0) == 3*(round+1) })
		kafkatest.WaitFor(t, func() bool { return c.FetchOffset("g", "out").Offset == round+1 })
	}
}

// TestTransactionByHandV2: a client of transaction version 2 asks for nothing before it writes, and has another epoch after each end.
func TestTransactionByHandV2(t *testing.T) {
	b, c := txnBroker(t, t.TempDir())
	c.AutoCreate("out")
	p := c.InitTxn("t", true)
	for round := range int64(6) {
		begin := time.Now()
		epoch := p.Producer.Epoch
		if got := p.Write(12, "out", 0, "a"); got != 0 {
			t.Fatalf("write: error %d", got)
		}
		if got := p.CommitTxnOffset(5, "g", "out", round); got != 0 {
			t.Fatalf("offset commit: error %d", got)
		}
		if got := p.End(round%2 == 0); got != 0 {
			t.Fatalf("end: error %d", got)
		}
		if p.Producer.Epoch != epoch+1 {
			t.Errorf("epoch is %d after %d", p.Producer.Epoch, epoch)
		}
		t.Log(time.Since(begin))
	}
	kafkatest.WaitFor(t, func() bool { return b.stable("out", 0) == 12 })
	kafkatest.WaitFor(t, func() bool { return c.FetchOffset("g", "out").Offset == 4 })
}
