package integration_test

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/testkit/waittest"
)

// TestTransactionByHand: what a client of transaction version 0 sends for one transaction.
func TestTransactionByHand(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b, c := brokertest.StartTxns(t, t.TempDir())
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
			if got := b.LastStable("out", 0); got != 3*round {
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
			waittest.Until(t, func() error { return waittest.Equal(b.LastStable("out", 0), 3*(round+1)) })
			waittest.Until(t, func() error { return waittest.Equal(c.FetchOffset("g", "out").Offset, round+1) })
		}
	})
}

// TestTransactionByHandV2: a client of transaction version 2 asks for nothing before it writes, and has another epoch
// after each end.
func TestTransactionByHandV2(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b, c := brokertest.StartTxns(t, t.TempDir())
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
		waittest.Until(t, func() error { return waittest.Equal(b.LastStable("out", 0), 12) })
		waittest.Until(t, func() error { return waittest.Equal(c.FetchOffset("g", "out").Offset, 4) })
	})
}

// TestEndUnheardBeforeRestart: the broker goes down with the answer to an EndTxn. Whatever the producer does then, it
// is not fenced: it ends again, or asks for its next epoch with the one that it had. One that another took the place of
// is.
func TestEndUnheardBeforeRestart(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		for _, commit := range []bool{true, false} {
			dir := t.TempDir()
			b, c := brokertest.StartTxns(t, dir)
			c.AutoCreate("out")
			p := c.InitTxn("t", true)
			if got := p.Write(12, "out", 0, "a"); got != 0 {
				t.Fatalf("write: error %d", got)
			}
			before := p.Producer
			if got := p.End(commit); got != 0 {
				t.Fatalf("end: error %d", got)
			}
			heard := p.Producer
			b.Kill()

			b, c = brokertest.StartTxns(t, dir)
			p.Client, p.Producer = c, before
			if got := p.End(commit); got != 0 || p.Producer != heard {
				t.Errorf("end again: error %d, producer %+v, want %+v", got, p.Producer, heard)
			}
			p.Producer = before
			if got := reinitialize(p); got != 0 || p.Producer != heard {
				t.Errorf("init with the epoch from before: error %d, producer %+v, want %+v", got, p.Producer, heard)
			}
			if got := p.Write(12, "out", 0, "b"); got != 0 {
				t.Errorf("write after the restart: error %d", got)
			}
			if got := p.End(true); got != 0 {
				t.Errorf("end after the restart: error %d", got)
			}
			old := p.Producer
			c.InitTxn("t", true)
			b.Kill()

			b, c = brokertest.StartTxns(t, dir)
			p.Client, p.Producer = c, old
			if got := reinitialize(p); got != kerr.ProducerFenced.Code {
				t.Errorf("init of a producer that another took the place of: error %d", got)
			}
			b.Kill()
		}
	})
}

// reinitialize asks for the producer's next epoch (KIP-360).
func reinitialize(p *kafkatest.TxnClient) int16 {
	p.T.Helper()
	return kafkatest.Retry(p.T, func() int16 {
		r := kafkatest.InitProducerIDRequest(&p.TransactionalID, p.Producer.ID, p.Producer.Epoch)
		r.TransactionTimeoutMillis = 60_000
		resp := kafkatest.Do[*kmsg.InitProducerIDResponse](p.Client, 5, r)
		if resp.ErrorCode == 0 {
			p.Producer.ID, p.Producer.Epoch = resp.ProducerID, resp.ProducerEpoch
		}
		return resp.ErrorCode
	})
}
