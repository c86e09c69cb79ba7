package responsetest

import (
	"iter"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/log/batch"
)

// lastWrite is the newest record of a key, which compaction must keep.
type lastWrite struct {
	producer batch.Producer // with the sequence number of the record
	offset   int64          // none until it is acknowledged, and for a tombstone
	known    tick
	// unordered is set if it cannot be told which record is the newest: only one idempotent producer has an order.
	unordered bool
}

// keyedRecords returns the records of a batch that have a key, by their position in it.
func keyedRecords(data []byte) iter.Seq2[int32, *batch.Record] {
	return func(yield func(int32, *batch.Record) bool) {
		var reader batch.Reader
		if reader.Reset(data, 0) != nil {
			return // the broker rejects it too
		}
		var record batch.Record
		for i := int32(0); reader.Next(&record); i++ {
			if record.Key != nil && !yield(i, &record) {
				return
			}
		}
	}
}

func (c *Checker) noteWrites(x *exchange, req *kmsg.ProduceRequest) {
	for _, t := range req.Topics {
		for _, sent := range t.Partitions {
			header, err := batch.ReadHeader(sent.Records)
			if err != nil {
				continue
			}
			p := c.partition(x, t.Topic, t.TopicID, sent.Partition)
			p.transactional = p.transactional || header.Transactional()
			c.hasTransactions = c.hasTransactions || header.Transactional()
			if p.compacted {
				p.noteKeys(header, sent.Records)
			}
		}
	}
}

func (p *partition) noteKeys(header batch.Header, data []byte) {
	for i, record := range keyedRecords(data) {
		producer := batch.Producer{ID: header.ProducerID, Epoch: header.ProducerEpoch, Sequence: header.BaseSequence + i}
		last := p.keys[string(record.Key)]
		if last == nil && len(p.keys) == maxKeys {
			continue
		}
		if last == nil {
			last = &lastWrite{producer: producer, offset: none}
			p.keys[string(record.Key)] = last
		}
		sameProducer := producer.ID >= 0 && producer.ID == last.producer.ID && producer.Epoch == last.producer.Epoch
		if !sameProducer || header.Transactional() {
			last.unordered = true
		}
		if producer.Sequence > last.producer.Sequence {
			last.producer, last.offset = producer, none
		}
	}
}

func (c *Checker) checkProduce(x *exchange, resp *kmsg.ProduceResponse) {
	req := x.req.(*kmsg.ProduceRequest)
	for _, t := range resp.Topics {
		for _, result := range t.Partitions {
			p := c.partition(x, t.Topic, t.TopicID, result.Partition)
			if result.ErrorCode == kerr.DuplicateSequenceNumber.Code {
				c.breach(NoDuplicateError, x.describe(p, "the error is %s", kerr.DuplicateSequenceNumber.Message))
			}
			if result.ErrorCode == kerr.NotEnoughReplicas.Code {
				// Its high watermark cannot move, so a new leader cannot confirm its end to a fetch of one partition.
				p.on(x.conn.node).refusingSince = time.Time{}
			}
			if result.ErrorCode == 0 && req.Acks == -1 && result.BaseOffset >= 0 {
				c.acknowledge(p, sentRecords(req, t, result.Partition), result.BaseOffset)
			}
		}
	}
}

func sentRecords(req *kmsg.ProduceRequest, answered kmsg.ProduceResponseTopic, index int32) []byte {
	for _, t := range req.Topics {
		for _, p := range t.Partitions {
			if t.Topic == answered.Topic && t.TopicID == answered.TopicID && p.Partition == index {
				return p.Records
			}
		}
	}
	return nil
}

func (c *Checker) acknowledge(p *partition, data []byte, offset int64) {
	header, err := batch.ReadHeader(data)
	if err != nil {
		p.acknowledged.raise(c.now, offset+1) // an older format has at least one record
		return
	}
	header.BaseOffset = offset
	p.acknowledged.raise(c.now, header.LastOffset()+1)
	p.learn(knownBatch{Header: header, known: c.now})
	if !p.compacted {
		return
	}
	for i, record := range keyedRecords(data) {
		last := p.keys[string(record.Key)]
		if last != nil && last.producer.Sequence == header.BaseSequence+i && record.Value != nil {
			last.offset, last.known = offset+int64(i), c.now
		}
	}
}
