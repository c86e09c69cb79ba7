package kafkatest

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/testkit/waittest"
	"gregor/log/batch"
)

func InitProducerIDRequest(transactional *string, id int64, epoch int16) *kmsg.InitProducerIDRequest {
	r := kmsg.NewPtrInitProducerIDRequest()
	r.TransactionalID, r.ProducerID, r.ProducerEpoch = transactional, id, epoch
	return r
}

func (c *Client) FindTxnCoordinator(id string) {
	c.T.Helper()
	r := kmsg.NewPtrFindCoordinatorRequest()
	r.CoordinatorType, r.CoordinatorKey, r.CoordinatorKeys = 1, id, []string{id}
	if got := Do[*kmsg.FindCoordinatorResponse](c, 4, r).Coordinators[0]; got.ErrorCode != 0 {
		c.T.Fatalf("coordinator: %+v", got)
	}
	r.CoordinatorType = 0
	if got := Do[*kmsg.FindCoordinatorResponse](c, 4, r).Coordinators[0]; got.ErrorCode != 0 {
		c.T.Fatalf("coordinator: %+v", got)
	}
}

// TxnClient is a raw transactional producer.
type TxnClient struct {
	*Client
	TransactionalID string
	Producer        batch.Producer
	Version2        bool
}

// Retry asks until the response's code is not CONCURRENT_TRANSACTIONS.
func Retry(t testing.TB, try func() int16) int16 {
	t.Helper()
	code := kerr.ConcurrentTransactions.Code
	waittest.For(t, func() bool {
		code = try()
		return code != kerr.ConcurrentTransactions.Code && code != kerr.CoordinatorLoadInProgress.Code
	})
	return code
}

// InitTxn takes the id for a producer, which it makes.
func (c *Client) InitTxn(id string, tv2 bool) *TxnClient {
	c.T.Helper()
	p := &TxnClient{Client: c, TransactionalID: id, Version2: tv2}
	r := InitProducerIDRequest(&id, -1, -1)
	r.TransactionTimeoutMillis = 60_000
	var resp *kmsg.InitProducerIDResponse
	if code := Retry(c.T, func() int16 { resp = Do[*kmsg.InitProducerIDResponse](c, 4, r); return resp.ErrorCode }); code != 0 {
		c.T.Fatalf("init: error %d", code)
	}
	p.Producer = batch.Producer{ID: resp.ProducerID, Epoch: resp.ProducerEpoch}
	return p
}

// AddPartitions puts a partition into the transaction.
func (p *TxnClient) AddPartitions(topic string, partition int32) int16 {
	p.T.Helper()
	return Retry(p.T, func() int16 {
		r := kmsg.NewPtrAddPartitionsToTxnRequest()
		r.TransactionalID, r.ProducerID, r.ProducerEpoch = p.TransactionalID, p.Producer.ID, p.Producer.Epoch
		r.Topics = []kmsg.AddPartitionsToTxnRequestTopic{{Topic: topic, Partitions: []int32{partition}}}
		return Do[*kmsg.AddPartitionsToTxnResponse](p.Client, 3, r).Topics[0].Partitions[0].ErrorCode
	})
}

// Write produces a batch of the transaction at a version, and returns the error.
func (p *TxnClient) Write(version int16, topic string, partition int32, values ...string) int16 {
	p.T.Helper()
	return Do[*kmsg.ProduceResponse](p.Client, version, p.BatchRequest(topic, partition, values...)).Topics[0].Partitions[0].ErrorCode
}

// BatchRequest is a request with a batch of the transaction.
func (p *TxnClient) BatchRequest(topic string, partition int32, values ...string) *kmsg.ProduceRequest {
	p.T.Helper()
	var w batch.Builder
	w.Reset(batch.Options{LeaderEpoch: -1, Producer: &p.Producer, Transactional: true})
	for _, v := range values {
		w.Append(1, nil, []byte(v))
	}
	b, err := w.Finish(nil)
	if err != nil {
		p.T.Fatal(err)
	}
	r := ProduceRequest(topic, partition, -1, b)
	r.TransactionID = &p.TransactionalID
	return r
}

func (p *TxnClient) AddOffsets(group string) int16 {
	p.T.Helper()
	return Retry(p.T, func() int16 {
		r := kmsg.NewPtrAddOffsetsToTxnRequest()
		r.TransactionalID, r.ProducerID, r.ProducerEpoch, r.Group = p.TransactionalID, p.Producer.ID, p.Producer.Epoch, group
		return Do[*kmsg.AddOffsetsToTxnResponse](p.Client, 3, r).ErrorCode
	})
}

// CommitTxnOffset is a TxnOffsetCommit of one offset.
func (p *TxnClient) CommitTxnOffset(version int16, group, topic string, offset int64) int16 {
	p.T.Helper()
	r := kmsg.NewPtrTxnOffsetCommitRequest()
	r.TransactionalID, r.Group, r.ProducerID, r.ProducerEpoch, r.Generation = p.TransactionalID, group, p.Producer.ID, p.Producer.Epoch, -1
	r.Topics = []kmsg.TxnOffsetCommitRequestTopic{{Topic: topic, Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Offset: offset, LeaderEpoch: -1}}}}
	return Do[*kmsg.TxnOffsetCommitResponse](p.Client, version, r).Topics[0].Partitions[0].ErrorCode
}

// End commits or aborts.
func (p *TxnClient) End(commit bool) int16 {
	p.T.Helper()
	version := int16(4)
	if p.Version2 {
		version = 5
	}
	return Retry(p.T, func() int16 {
		r := kmsg.NewPtrEndTxnRequest()
		r.TransactionalID, r.ProducerID, r.ProducerEpoch, r.Commit = p.TransactionalID, p.Producer.ID, p.Producer.Epoch, commit
		resp := Do[*kmsg.EndTxnResponse](p.Client, version, r)
		if resp.ErrorCode == 0 && p.Version2 {
			p.Producer.ID, p.Producer.Epoch = resp.ProducerID, resp.ProducerEpoch
		}
		return resp.ErrorCode
	})
}
