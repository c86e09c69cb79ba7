package produce

import (
	"errors"
	"fmt"
	"math"

	"gregor/broker/internal/records/delivery/duetime"
	"gregor/internal/config"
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
	accepted := h.acceptedAfter(conf)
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
			if err == nil {
				err = accepted.check(&r)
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

// accepted describes the records that every topic down a chain of deliveries takes.
type accepted struct {
	needsKey bool
	maxBytes int // of key, value and headers
}

// RoomInBatch returns the size up to which a topic takes any uncompressed batch.
func RoomInBatch(conf *config.Topic) int {
	limit := int(min(conf.MaxMessageBytes, conf.MaxDecompressedBytes, conf.SegmentBytes))
	if conf.Compression.Codec > config.CodecNone {
		limit -= limit/128 + 64 // data that cannot be compressed grows
	}
	return limit
}

// maxChain ends the walk along a loop, which only a tool that writes to ZooKeeper can make.
const maxChain = 64

// acceptedAfter follows the records of a topic as far as the targets exist.
func (h *Handler) acceptedAfter(conf *config.Topic) accepted {
	a := accepted{maxBytes: math.MaxInt}
	for hop := range maxChain {
		target := h.config.Catalog.ByName(conf.Delivery.To)
		if target == nil {
			break
		}
		conf = target.Config()
		limit := RoomInBatch(conf)
		if hop > 0 {
			limit -= deliveryOverhead // the topic before checks the record again, with the header that it has got
		}
		a.needsKey, a.maxBytes = a.needsKey || conf.CleanupPolicy.Compact, min(a.maxBytes, limit-deliveryOverhead)
	}
	return a
}

// check rejects a record that a target would reject, because it would hold up its partition when it is due. The
// messages do not name the target, which the producer may not be allowed to know.
func (a accepted) check(r *batch.Record) error {
	if a.needsKey && r.Key == nil {
		return errors.New("the record has no key, but this topic delivers to a compacted topic: give it a key")
	}
	if size := len(r.Key) + len(r.Value) + r.Headers.Size(); size > a.maxBytes {
		return fmt.Errorf("the record has %d bytes uncompressed, but this topic delivers to one that has room for %d: "+
			"make it smaller, or raise max.message.bytes and segment.bytes there", size, max(a.maxBytes, 0))
	}
	return nil
}
