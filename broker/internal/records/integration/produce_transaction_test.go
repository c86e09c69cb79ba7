package integration_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/log/batch"
)

// TestTransactionalProduceRefusals: batches that say they are of a transaction and are not.
func TestTransactionalProduceRefusals(t *testing.T) {
	b, c := brokertest.StartTxns(t, t.TempDir(), "num.partitions", "2")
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
	if got := b.Topic("out").Partition(0).Log.EndOffset(); got != 0 {
		t.Errorf("log end is %d", got)
	}
}

// TestWithoutVerification: with transaction.partition.verification.enable=false old clients may write to any partition,
// as in Kafka.
func TestWithoutVerification(t *testing.T) {
	_, c := brokertest.StartTxns(t, t.TempDir(), "transaction.partition.verification.enable", "false")
	c.AutoCreate("out")
	p := &kafkatest.TxnClient{Client: c, TransactionalID: "nobody", Producer: batch.Producer{ID: 7}}
	if got := p.Write(9, "out", 0, "a"); got != 0 {
		t.Errorf("write: error %d", got)
	}
	if got := p.Write(12, "out", 0, "a"); got != kerr.InvalidProducerIDMapping.Code {
		t.Errorf("v12 write: error %d", got)
	}
}

// TestTransactionFromZero: what the log does not know of a producer of transaction version 2 it cannot have missed,
// since every transaction begins an epoch; older ones may go on where they were.
func TestTransactionFromZero(t *testing.T) {
	_, c := brokertest.StartTxns(t, t.TempDir())
	c.AutoCreate("zero")
	p := c.InitTxn("zero-2", true)
	p.Producer.Sequence = 5
	if code := p.Write(12, "zero", 0, "a"); code != kerr.OutOfOrderSequenceNumber.Code {
		t.Errorf("version 12 from sequence 5: error %d", code)
	}
	p.Producer.Sequence = 0
	if code := p.Write(12, "zero", 0, "a"); code != 0 {
		t.Errorf("version 12 from sequence 0: error %d", code)
	}
	old := c.InitTxn("zero-1", false)
	old.Producer.Sequence = 5
	if code := old.AddPartitions("zero", 0); code != 0 {
		t.Fatalf("adding the partition: error %d", code)
	}
	if code := old.Write(11, "zero", 0, "a"); code != 0 {
		t.Errorf("version 11 from sequence 5: error %d", code)
	}
}
