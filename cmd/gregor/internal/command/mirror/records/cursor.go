package records

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/cmd/gregor/internal/client/fetch"
)

const fetchBytes = 1 << 20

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
	if c.decompressor == nil {
		c.decompressor = kgo.DefaultDecompressor()
	}
	source := fetch.Partition{
		Leader: leader, Topic: c.partition.Topic, TopicID: c.partition.topicID, Index: c.partition.Index,
		MaxBytes: fetchBytes, Committed: c.committed, Markers: !c.committed, Decompressor: c.decompressor,
	}
	records, next, err := source.Read(ctx, c.next)
	if err != nil {
		return fmt.Errorf("offset %d: %w", c.next, err)
	}
	if c.progress != nil {
		c.progress(min(next, c.end) - c.next)
	}
	c.records, c.next = records, next
	return nil
}
