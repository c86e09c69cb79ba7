package fetch

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/protocol/emptyfetch"
)

var (
	// ErrPending means that the broker has sent nothing, although the offset may hold a record. A later read may
	// succeed.
	ErrPending = errors.New("no records arrive")
	// ErrUnreadable means that a batch has arrived, but cannot be decoded.
	ErrUnreadable = errors.New("a batch cannot be decoded")
)

// Partition says where and how to read.
type Partition struct {
	Leader  kmsg.Requestor
	Topic   string
	TopicID [16]byte
	Index   int32

	MaxBytes  int32 // the first batch arrives whatever its size
	Committed bool  // leave out open and aborted transactions
	Markers   bool  // include control records
	// Decompressor may be nil. A caller that reads much sets it, to reuse its buffers.
	Decompressor kgo.Decompressor
}

// PartitionOf returns a partition at the leader that the topic's metadata names.
func PartitionOf(client *kgo.Client, topic kadm.TopicDetail, index, maxBytes int32) Partition {
	leader := client.Broker(int(topic.Partitions[index].Leader))
	return Partition{Leader: leader, Topic: topic.Topic, TopicID: topic.ID, Index: index, MaxBytes: maxBytes}
}

// Read returns all records from offset up to next. Without an error, next is above offset unless a quota holds the
// client back.
func (p Partition) Read(ctx context.Context, offset int64) (records []*kgo.Record, next int64, err error) {
	req := p.request(offset)
	resp, err := req.RequestWith(ctx, p.Leader)
	switch {
	case err != nil:
		return nil, offset, err
	case resp.ErrorCode != 0:
		return nil, offset, kerr.ErrorForCode(resp.ErrorCode)
	case len(resp.Topics) == 0 && resp.ThrottleMillis > 0:
		return nil, offset, nil
	case len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1:
		return nil, offset, errors.New("the response lacks the partition")
	}
	raw := &resp.Topics[0].Partitions[0]
	switch {
	case raw.ErrorCode != 0:
		next, err = offset, emptyfetch.Cause(ctx, p.Leader, req, raw.ErrorCode)
	case len(raw.RecordBatches) > 0:
		records, next, err = p.decode(raw, offset)
	case resp.ThrottleMillis > 0:
		return nil, offset, nil
	default:
		next, err = emptyfetch.GapEnd(ctx, p.Leader, req, raw)
	}
	switch {
	case errors.Is(err, emptyfetch.ErrRemote):
		return nil, offset, fmt.Errorf("%w, because %w", ErrPending, err)
	case err == nil && next <= offset:
		return nil, offset, ErrPending
	}
	return records, next, err
}

func (p Partition) request(offset int64) *kmsg.FetchRequest {
	wanted := kmsg.NewFetchRequestTopicPartition()
	wanted.Partition, wanted.FetchOffset, wanted.PartitionMaxBytes = p.Index, offset, p.MaxBytes
	req := kmsg.NewPtrFetchRequest()
	req.Topics = []kmsg.FetchRequestTopic{
		{Topic: p.Topic, TopicID: p.TopicID, Partitions: []kmsg.FetchRequestTopicPartition{wanted}},
	}
	if p.Committed {
		req.IsolationLevel = 1
	}
	return req
}

// decode leaves a damaged batch to the next read if there are records before it.
func (p Partition) decode(raw *kmsg.FetchResponseTopicPartition, offset int64) ([]*kgo.Record, int64, error) {
	opts := kgo.ProcessFetchPartitionOpts{Offset: offset, Topic: p.Topic, Partition: p.Index, KeepControlRecords: p.Markers}
	if p.Committed {
		opts.IsolationLevel = kgo.ReadCommitted()
	}
	if p.Decompressor == nil {
		p.Decompressor = kgo.DefaultDecompressor()
	}
	fetched, next := kgo.ProcessFetchPartition(opts, raw, p.Decompressor, nil)
	switch n := len(fetched.Records); {
	case fetched.Err == nil:
		return fetched.Records, next, nil
	case n > 0:
		return fetched.Records, fetched.Records[n-1].Offset + 1, nil
	}
	return nil, offset, fmt.Errorf("%w: %w", ErrUnreadable, Cause(fetched.Err))
}

// Cause returns why kgo could not read a partition. Its own error for a batch advises calling one of its methods.
func Cause(err error) error {
	if _, fromBroker := errors.AsType[*kerr.Error](err); fromBroker {
		return err // it may carry the broker's message
	}
	return cmp.Or(errors.Unwrap(err), err)
}
