package records

import (
	"context"
	"errors"
	"fmt"
	"math"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/log/batch"
)

const (
	batchBytes = 1_000_000
	// These are upper bounds for what the encoding adds, with room for a codec that does not shrink the records.
	batchOverhead, recordOverhead, headerOverhead = 1024, 36, 10
)

// producer is the identity under which all runs write a topic.
type producer struct {
	once sync.Once
	id   int64
	err  error
}

// producerID registers a transactional id only because the source answers it with the same producer id every time.
func (c *Copy) producerID(ctx context.Context) (int64, error) {
	p, source := c.producer, c.source.cluster
	p.once.Do(func() {
		req := kmsg.NewPtrInitProducerIDRequest()
		req.TransactionalID, req.TransactionTimeoutMillis = new(fmt.Sprintf("gregor-copy-back-%x", c.Local.topicID)), 1000
		p.err = source.Do(ctx, "registering the transactional id "+*req.TransactionalID, func(ctx context.Context) error {
			resp, err := req.RequestWith(ctx, source.client)
			if err != nil {
				return err
			}
			p.id = resp.ProducerID
			return kerr.ErrorForCode(resp.ErrorCode)
		})
	})
	return p.id, p.err
}

// takeBatch returns the next records that fit into limit bytes, and at least one.
func takeBatch(ctx context.Context, from *cursor, limit int) (records []*kgo.Record) {
	size := batchOverhead
	for r := from.peek(ctx); r != nil; r = from.peek(ctx) {
		size += recordOverhead + len(r.Key) + len(r.Value)
		for _, h := range r.Headers {
			size += headerOverhead + len(h.Key) + len(h.Value)
		}
		if size > limit && len(records) > 0 {
			break
		}
		records = append(records, r)
		if from.skip(); len(from.records) == 0 { // each record keeps its whole fetch in memory
			break
		}
	}
	return records
}

func encode(records []*kgo.Record, from batch.Producer) ([]byte, error) {
	var builder batch.Builder
	builder.Reset(batch.Options{LeaderEpoch: -1, Codec: batch.Codec(records[0].Attrs.CompressionType()), Producer: &from})
	var headers []batch.RecordHeader
	for _, r := range records {
		headers = headers[:0]
		for _, h := range r.Headers {
			headers = append(headers, batch.RecordHeader(h))
		}
		builder.Append(timestamp(r), r.Key, r.Value, headers...)
	}
	return builder.Finish(nil)
}

// write stores the records at the source's expected end, or fails.
func (c *Copy) write(ctx context.Context, records []*kgo.Record) error {
	id, err := c.producerID(ctx)
	if err != nil {
		return err
	}
	p, at := c.source, c.sourceEnd()
	encoded, err := encode(records, batch.Producer{ID: id, Sequence: int32((c.Earlier + c.Copied) & math.MaxInt32)})
	if err != nil {
		return err
	}
	return p.askLeader(ctx, "writing", func(ctx context.Context, leader *kgo.Broker) error {
		req := kmsg.NewPtrProduceRequest()
		req.Acks = -1
		req.Topics = []kmsg.ProduceRequestTopic{{
			Topic: p.Topic, TopicID: p.topicID,
			Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: p.Index, Records: encoded}},
		}}
		resp, err := req.RequestWith(ctx, leader)
		if err != nil {
			return err
		}
		if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
			return errors.New("the response lacks the partition")
		}
		return checkStored(resp.Topics[0].Partitions[0], at)
	})
}

func checkStored(answer kmsg.ProduceResponseTopicPartition, at int64) error {
	switch err := kerr.ErrorForCode(answer.ErrorCode); {
	case errors.Is(err, kerr.OutOfOrderSequenceNumber), errors.Is(err, kerr.DuplicateSequenceNumber):
		return errors.New("another copy-back has written in the meantime")
	case errors.Is(err, kerr.MessageTooLarge):
		return errors.New("a record is too large; raise the topic's max.message.bytes there")
	case err != nil && answer.ErrorMessage != nil:
		return fmt.Errorf("%q: %w", *answer.ErrorMessage, err)
	case err == nil && answer.BaseOffset != at:
		return fmt.Errorf("the records got offset %d instead of %d, so another producer writes there", answer.BaseOffset, at)
	default:
		return err
	}
}
