package deadletter

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/replication/wholelog"
	"gregor/log"
	"gregor/log/batch"
)

const recordGone = "the record was removed by retention or compaction"

// loadTimeout is how long one attempt waits for records from tiered storage. Other queues may be waiting for their turn.
const loadTimeout = 2 * time.Second

// original is what a dead letter copies from its record.
type original struct {
	key, value []byte
	headers    batch.Headers
	codec      batch.Codec // of the record's batch
	// missing says why there is nothing to copy. Trying again would not help.
	missing string
}

// cursor reads the records of a partition at ascending offsets, and decodes each batch only once.
type cursor struct {
	partition *replica.Partition
	log       wholelog.Log
	end       int64 // the offset after the current batch
	codec     batch.Codec
	// unusable says why the rest of the batch cannot be copied.
	unusable string
	reader   batch.Reader
	record   batch.Record
	more     bool // record holds the next record of the batch
}

// read returns the record at offset. Its slices are valid until the next call.
func (c *cursor) read(offset int64) (original, error) {
	if offset >= c.end {
		if err := c.load(offset); err != nil {
			return original{}, fmt.Errorf("reading offset %d of %s: %w", offset, c.partition.ID(), err)
		}
	}
	for c.more && c.record.Offset < offset {
		c.advance()
	}
	if !c.more || c.record.Offset > offset {
		return original{missing: cmp.Or(c.unusable, recordGone)}, nil
	}
	return original{key: c.record.Key, value: c.record.Value, headers: c.record.Headers, codec: c.codec}, nil
}

// load moves to the first batch that ends at or after offset.
func (c *cursor) load(offset int64) error {
	if err := c.partition.CheckLeader(); err != nil {
		return err
	}
	if err := c.log.CheckComplete(offset, offset+1); err != nil {
		return err
	}
	c.end, c.more, c.unusable = offset+1, false, ""
	// A new leader's high watermark can be below records that were committed and delivered.
	slice, err := c.log.Fetch(log.FetchRequest{Offset: offset, MaxBytes: 1, Limit: log.ToLogEnd, MinOne: true})
	if errors.Is(err, log.ErrOffsetOutOfRange) || err == nil && slice.Size == 0 {
		return nil
	}
	if damage, ok := errors.AsType[*log.CorruptError](err); ok && damage.BeyondRepair {
		c.noteDamage(damage.Err)
		return nil
	}
	if err != nil {
		return err
	}
	stored, err := slice.Detach()
	if err != nil {
		return err
	}
	entry, err := batch.ReadEntry(stored)
	if err == nil {
		err = batch.Verify(stored)
	}
	if err == nil {
		c.end, c.codec = entry.LastOffset+1, entry.Codec
		err = c.reader.Reset(stored, 0)
	}
	switch header := c.reader.Header(); {
	case err != nil:
		c.noteDamage(err)
	case header.Control():
		c.unusable = "the offset holds a transaction marker"
	default:
		c.advance()
	}
	return nil
}

func (c *cursor) advance() {
	if c.more = c.reader.Next(&c.record); !c.more && c.reader.Err() != nil {
		c.noteDamage(c.reader.Err())
	}
}

// noteDamage gives up on a batch. That consumers could not read it is probably why it reached the delivery limit.
func (c *cursor) noteDamage(err error) { c.unusable = "the record cannot be read: " + err.Error() }
