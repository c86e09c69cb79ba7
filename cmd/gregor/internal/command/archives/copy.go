package archives

import (
	"cmp"
	"context"

	"gregor/broker"
	"gregor/log/batch"
)

const (
	// requestBytes is when a request is full. With one more batch it should still fit the smallest segment, 1 MiB.
	requestBytes = 256 << 10
	// requestOffsets is when a request spans enough offsets. A segment spans less than 2^31.
	requestOffsets = 1 << 29
)

// copier rebuilds the batches of one partition without their producers, which mean nothing in the new topic. Empty
// batches take the place of every offset that has no record to restore.
type copier struct {
	target  target
	result  restored // what the broker has acknowledged
	reader  batch.Reader
	builder batch.Builder

	request []byte
	records int64 // in request
	next    int64 // the offset after request and the batch in builder
}

func (r *restorer) newCopier(partition int32) *copier {
	return &copier{
		target: target{Session: r.Session, topic: r.topic, partition: partition},
		result: restored{Topic: r.topic, Partition: partition},
	}
}

func (r *restorer) copyPartition(ctx context.Context, p *broker.ArchivePartition) (restored, error) {
	c := r.newCopier(p.Partition)
	wanted := r.within(p)
	if err := c.begin(ctx, wanted.From); err != nil {
		return c.result, err
	}
	err := p.Read(ctx, wanted, broker.ArchiveVisitor{
		Batch: func(b *broker.ArchiveBatch) error {
			if b.Marker || b.Aborted {
				return nil
			}
			err := eachRecord(&c.reader, b, wanted.Next, func(record *batch.Record) error {
				return c.add(ctx, record, b.Codec)
			})
			if err != nil {
				return err
			}
			return c.endBatch(ctx)
		},
		Problem: func(err error) error { return err },
		Gap:     func(broker.ArchiveRange) error { return nil }, // verify has dealt with them
	})
	if err == nil {
		err = c.send(ctx)
	}
	return c.result, err
}

// begin makes the empty log start at offset.
func (c *copier) begin(ctx context.Context, offset int64) error {
	if offset == 0 {
		return nil
	}
	if err := c.skipTo(ctx, offset); err != nil {
		return err
	}
	if err := c.send(ctx); err != nil {
		return err
	}
	c.result.From = offset
	return c.target.deleteBelow(ctx, offset)
}

func (c *copier) add(ctx context.Context, record *batch.Record, codec batch.Codec) error {
	if record.Offset != c.next || c.builder.Len() == 0 {
		if err := c.endBatch(ctx); err != nil {
			return err
		}
		if err := c.skipTo(ctx, record.Offset); err != nil {
			return err
		}
		c.builder.Reset(batch.Options{BaseOffset: record.Offset, Codec: codec})
	}
	c.builder.AppendRecord(record)
	c.next = record.Offset + 1
	return nil
}

// endBatch moves the batch in the builder, if there is one, to the request.
func (c *copier) endBatch(ctx context.Context) (err error) {
	if c.builder.Len() == 0 {
		return nil
	}
	if c.request, err = c.builder.Finish(c.request); err != nil {
		return err
	}
	c.records += int64(c.builder.Len())
	c.builder.Reset(batch.Options{})
	return c.sendIfFull(ctx)
}

func (c *copier) skipTo(ctx context.Context, offset int64) error {
	for c.next < offset {
		n := min(offset-c.next, requestOffsets)
		c.request = batch.AppendEmpty(c.request, &batch.Header{
			BaseOffset: c.next, LastDelta: int32(n - 1), Magic: 2, MaxTimestamp: -1,
			ProducerID: -1, ProducerEpoch: -1, BaseSequence: -1,
		})
		c.next += n
		if err := c.sendIfFull(ctx); err != nil {
			return err
		}
	}
	return nil
}

func (c *copier) sendIfFull(ctx context.Context) error {
	if len(c.request) < requestBytes && c.next-c.result.Next < requestOffsets {
		return nil
	}
	return c.send(ctx)
}

func (c *copier) send(ctx context.Context) error {
	if len(c.request) == 0 {
		return nil
	}
	if err := c.target.write(ctx, c.request, broker.ArchiveRange{From: c.result.Next, Next: c.next}); err != nil {
		return cmp.Or(ctx.Err(), err)
	}
	c.result.Next, c.result.Records = c.next, c.result.Records+c.records
	// The client may still hold the bytes of an attempt that timed out, so the buffer is not reused.
	c.request, c.records = nil, 0
	return nil
}
