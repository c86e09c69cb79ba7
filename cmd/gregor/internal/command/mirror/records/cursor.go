package records

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const fetchBytes = 1 << 20

var errMalformed = errors.New("the response lacks the partition")

// Progress is told how many more offsets have been read.
type Progress func(offsets int64)

// cursor reads a range of a partition record by record. It sends its own fetches, because a consumer does not tell when
// it has passed the last offsets of a range if those have no records.
type cursor struct {
	partition *Partition
	next, end int64 // of the fetches
	// committed leaves out markers and aborted records.
	committed bool
	progress  Progress // may be nil

	records      []*kgo.Record
	decompressor kgo.Decompressor
	err          error
}

// peek returns the next record, or nil at the end or after an error.
func (c *cursor) peek(ctx context.Context) *kgo.Record {
	for len(c.records) == 0 && c.next < c.end && c.err == nil {
		c.err = c.partition.askLeader(ctx, "reading", c.fetch)
	}
	if len(c.records) == 0 || c.records[0].Offset >= c.end {
		return nil
	}
	return c.records[0]
}

// skip passes the record that peek has returned.
func (c *cursor) skip() { c.records = c.records[1:] }

func (c *cursor) fetch(ctx context.Context, leader *kgo.Broker) error {
	p, req, asked := c.partition, kmsg.NewPtrFetchRequest(), kmsg.NewFetchRequestTopicPartition()
	asked.Partition, asked.FetchOffset, asked.PartitionMaxBytes = p.Index, c.next, fetchBytes
	req.Topics = []kmsg.FetchRequestTopic{
		{Topic: p.Topic, TopicID: p.topicID, Partitions: []kmsg.FetchRequestTopicPartition{asked}},
	}
	req.MinBytes, req.MaxWaitMillis = 1, 500
	options := kgo.ProcessFetchPartitionOpts{Offset: c.next, KeepControlRecords: !c.committed}
	if c.committed {
		req.IsolationLevel, options.IsolationLevel = 1, kgo.ReadCommitted()
	}
	resp, err := req.RequestWith(ctx, leader)
	switch {
	case err != nil:
		return err
	case resp.ErrorCode != 0:
		return kerr.ErrorForCode(resp.ErrorCode)
	case len(resp.Topics) == 0 && resp.ThrottleMillis > 0: // Kafka sends nothing to a client that is over its quota
		return nil
	case len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1:
		return errMalformed
	}
	if c.decompressor == nil {
		c.decompressor = kgo.DefaultDecompressor()
	}
	fetched, next := kgo.ProcessFetchPartition(options, &resp.Topics[0].Partitions[0], c.decompressor, nil)
	switch {
	case fetched.Err != nil:
		return fmt.Errorf("offset %d: %w", c.next, fetched.Err)
	case next > c.next:
	case p.compacted && !c.committed && fetched.HighWatermark >= c.end: // the last batches have been removed
		next = c.end
	default: // a new leader may not know yet how much is committed
		return fmt.Errorf("offset %d: %w", c.next, kerr.OffsetNotAvailable)
	}
	if c.progress != nil {
		c.progress(min(next, c.end) - c.next)
	}
	c.records, c.next = fetched.Records, next
	return nil
}
