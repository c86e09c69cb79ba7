package produce

import (
	"errors"
	"fmt"

	"gregor/broker/config"
	"gregor/broker/internal/duetime"
	"gregor/log/batch"
)

// deliveryOverhead bounds what a delivered record needs beside its key, value and headers: a batch header, its own
// framing and the header with its original timestamp.
const deliveryOverhead = 160

// checkDeliverable rejects records that the topic could not deliver as they ask. batches are one or more that have
// passed the topic's other checks. It does nothing for a topic that does not deliver.
func (h *Handler) checkDeliverable(conf *config.Topic, batches []byte, now int64) error {
	if conf.Delivery.To == "" {
		return nil
	}
	var target *config.Topic // nil while it is missing: the records wait for it
	if t := h.config.Catalog.ByName(conf.Delivery.To); t != nil {
		target = t.Config()
	}
	reader := h.readers.Get().(*batch.Reader)
	defer func() {
		reader.Release()
		h.readers.Put(reader)
	}()
	var bad []batch.BadRecord
	var r batch.Record
	for index := int32(0); len(batches) > 0; {
		if err := reader.Reset(batches, 0); err != nil {
			return err
		}
		for ; len(bad) < batch.MaxRecordErrors && reader.Next(&r); index++ {
			err := duetime.Check(conf.Delivery, &r, now)
			if err == nil && target != nil {
				err = checkFits(target, &r)
			}
			if err != nil {
				bad = append(bad, batch.BadRecord{Index: index, Message: err.Error()})
			}
		}
		if err := reader.Err(); err != nil {
			return err
		}
		header := reader.Header()
		batches = batches[header.Size():]
	}
	if len(bad) > 0 {
		return &batch.RecordError{Err: batch.ErrInvalid, Records: bad}
	}
	return nil
}

// checkFits rejects a record that the target would reject, because it would hold up its partition when it is due. The
// messages do not name the target, which the producer may not be allowed to know.
func checkFits(target *config.Topic, r *batch.Record) error {
	if target.CleanupPolicy.Compact && r.Key == nil {
		return errors.New("the record has no key, but this topic delivers to a compacted topic: give it a key")
	}
	size := len(r.Key) + len(r.Value) + r.Headers.Size() + deliveryOverhead
	if target.Compression.Codec > config.CodecNone {
		size += size/128 + 64 // data that cannot be compressed grows
	}
	if limit := int(min(target.MaxMessageBytes, target.MaxDecompressedBytes, target.SegmentBytes)); size > limit {
		return fmt.Errorf("the record needs %d bytes uncompressed in the topic that it is delivered to, which allows "+
			"%d: make it smaller, or raise max.message.bytes and segment.bytes there", size, limit)
	}
	return nil
}
