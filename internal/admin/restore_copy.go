package admin

import (
	"cmp"
	"context"

	"gregor/log/batch"
	"gregor/log/skipped"
)

const (
	// requestBytes is when a request is full. With one more batch it should still fit the smallest segment, 1 MiB.
	requestBytes = 256 << 10
	// requestOffsets is when a request spans enough offsets. A segment spans less than 2^31.
	requestOffsets = 1 << 29
)

// Copier rebuilds the batches of one partition without their producers, which mean nothing in the new topic. Empty
// batches take the place of every offset that has no record to restore.
type Copier struct {
	target  restoreTarget
	Result  Restored // what the broker has acknowledged
	reader  batch.Reader
	builder batch.Builder

	request []byte
	records int64 // in request
	next    int64 // the offset after request and the batch in builder
}

// Restored is the offsets of a partition from From up to Next, and the number of records among them.
type Restored struct {
	Partition           int32
	From, Next, Records int64
}

// Copier returns one for a partition that is still empty. Call Begin first, and Flush last.
func (r *Restore) Copier(partition int32) *Copier {
	return &Copier{target: restoreTarget{Restore: r, partition: partition}, Result: Restored{Partition: partition}}
}

// Begin makes the empty log start at offset.
func (c *Copier) Begin(ctx context.Context, offset int64) error {
	if offset == 0 {
		return nil
	}
	if err := c.Skip(ctx, offset); err != nil {
		return err
	}
	if err := c.Flush(ctx); err != nil {
		return err
	}
	c.Result.From = offset
	return c.target.deleteBelow(ctx, offset)
}

// AddBatch adds the records of a batch, except those below the log start.
func (c *Copier) AddBatch(ctx context.Context, data []byte) error {
	entry, err := batch.ReadEntry(data)
	if err != nil {
		return err
	}
	err = c.reader.Reset(data, 0)
	for record := new(batch.Record); err == nil && c.reader.Next(record); {
		if record.Offset >= c.next {
			err = c.Add(ctx, record, entry.Codec)
		}
	}
	if err = cmp.Or(err, c.reader.Err()); err != nil {
		return err
	}
	return c.EndBatch(ctx)
}

// Add adds a record to the current batch.
func (c *Copier) Add(ctx context.Context, record *batch.Record, codec batch.Codec) error {
	if record.Offset != c.next || c.builder.Len() == 0 {
		if err := c.EndBatch(ctx); err != nil {
			return err
		}
		if err := c.Skip(ctx, record.Offset); err != nil {
			return err
		}
		c.builder.Reset(batch.Options{BaseOffset: record.Offset, Codec: codec})
	}
	c.builder.AppendRecord(record)
	c.next = record.Offset + 1
	return nil
}

// EndBatch moves the batch in the builder, if there is one, to the request.
func (c *Copier) EndBatch(ctx context.Context) (err error) {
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

// Skip continues the log at offset, after its last batch. A wide range of offsets, such as one that an earlier restore
// has skipped, gets a request of its own, with which the broker can begin a segment.
func (c *Copier) Skip(ctx context.Context, offset int64) error {
	wide := offset-c.next >= skipped.MinOffsets
	if wide {
		if err := c.Flush(ctx); err != nil {
			return err
		}
	}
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
	if wide {
		return c.Flush(ctx)
	}
	return nil
}

func (c *Copier) sendIfFull(ctx context.Context) error {
	if len(c.request) < requestBytes && c.next-c.Result.Next < requestOffsets {
		return nil
	}
	return c.Flush(ctx)
}

// Flush writes the batches that have ended.
func (c *Copier) Flush(ctx context.Context) error {
	if len(c.request) == 0 {
		return nil
	}
	if err := c.target.write(ctx, c.request, c.next); err != nil {
		return cmp.Or(ctx.Err(), err)
	}
	c.Result.Next, c.Result.Records = c.next, c.Result.Records+c.records
	// The client may still hold the bytes of an attempt that timed out, so the buffer is not reused.
	c.request, c.records = nil, 0
	return nil
}
