package broker

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/kafkatest"
)

// TestEndUnheardBeforeRestart: the broker goes down with the answer to an EndTxn. Whatever the producer does then, it is not fenced: it ends again, or
// asks for its next epoch with the one that it had. One that another took the place of is.
func TestEndUnheardBeforeRestart(t *testing.T) {
	for _, commit := range []bool{true, false} {
		dir := t.TempDir()
		b, c := txnBroker(t, dir)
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
		b.abandon()

		b, c = txnBroker(t, dir)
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
		b.abandon()

		b, c = txnBroker(t, dir)
		p.Client, p.Producer = c, old
		if got := reinitialize(p); got != kerr.ProducerFenced.Code {
			t.Errorf("init of a producer that another took the place of: error %d", got)
		}
		b.abandon()
	}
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
