package deadletter

import (
	"context"
	"encoding/base64"
	"strconv"

	"gregor/broker/internal/records/delivery/duetime"
	"gregor/broker/internal/records/sharefetch/sharepartition"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/replication/wholelog"
	"gregor/log/batch"
)

// The headers of a dead letter. All values are text.
const (
	headerTopic         = "__dlq.errors.topic"
	headerPartition     = "__dlq.errors.partition"
	headerOffset        = "__dlq.errors.offset"
	headerGroup         = "__dlq.errors.group"
	headerDeliveryCount = "__dlq.errors.delivery.count"
	headerMessage       = "__dlq.errors.message"
	// headerUncopied says why the key and the value are missing, so that a reader can tell that from a tombstone.
	// Kafka has no such header.
	headerUncopied = "gregor.dlq.copy.error"
	// headerTopicID is in dead letters that only point to their job, whose topic may be deleted and created again. Kafka
	// has no such header either.
	headerTopicID = "gregor.dlq.topic.id"
)

const (
	// maxBatchBytes limits a batch of several dead letters.
	maxBatchBytes = 1 << 20
	// These are the most that the encoding adds to a record, and to each of its headers.
	recordOverhead = 32
	headerOverhead = 10
)

// cause returns the value of headerMessage. Clients compare it with Kafka's.
func cause(l sharepartition.DeadLetter) string {
	if l.Rejected {
		return "Offset rejected by client."
	}
	return "Offset delivery count exceeded the threshold."
}

// batchPlan describes a batch with the first of a queue's dead letters. It has at least one, whatever its size.
type batchPlan struct {
	group   string
	source  *replica.Partition
	letters []sharepartition.DeadLetter
	copy    bool
	// mustCopy says that the source keeps its records for the group. A dead letter without the record would let it
	// expire.
	mustCopy bool
	// delayed says that the dead-letter topic has gregor.deliver.to.
	delayed bool
	// whyUncopied, if set, replaces the copy.
	whyUncopied string
	codec       batch.Codec
	timestamp   int64
	maxBytes    int
	maxRecords  int64
}

// built is a batch of dead letters.
type built struct {
	bytes   []byte
	records int64
	// sourceCodec is the codec that the last record has in its own topic.
	sourceCodec batch.Codec
	// uncopied counts the records that should have been copied. The other fields are about the first of them.
	uncopied      int64
	firstUncopied int64
	whyUncopied   string
}

func (p *batchPlan) build(ctx context.Context) (b built, err error) {
	var builder batch.Builder
	builder.Reset(batch.Options{Codec: p.codec})
	ctx, cancel := context.WithTimeout(ctx, loadTimeout)
	defer cancel()
	source := cursor{partition: p.source, log: wholelog.Waiting(ctx, p.source)}
	var offsetText []byte
	id := p.source.Topic.ID
	topicID := batch.RecordHeader{Key: headerTopicID, Value: base64.RawURLEncoding.AppendEncode(nil, id[:])}
letters:
	for _, l := range p.letters {
		headers := p.headers(l)
		for offset := l.First; offset <= l.Last; offset++ {
			if b.records == p.maxRecords {
				break letters
			}
			record := original{missing: p.whyUncopied}
			if p.copy && p.whyUncopied == "" {
				if record, err = source.read(offset); err != nil {
					return built{}, err
				}
			}
			offsetText = strconv.AppendInt(offsetText[:0], offset, 10)
			headers[offsetHeader].Value = offsetText
			own := headers
			for h := range record.headers.All() {
				if p.keeps(h.Key) {
					own = append(own, h)
				}
			}
			if record.key == nil && record.value == nil && len(own) == len(headers) && id != [16]byte{} {
				own = append(own, topicID)
			}
			if record.missing != "" {
				own = append(own, batch.RecordHeader{Key: headerUncopied, Value: []byte(record.missing)})
			}
			size := batch.HeaderSize + builder.Size() + maxSize(record, own)
			if b.records > 0 && size > min(p.maxBytes, maxBatchBytes) {
				break letters
			}
			builder.Append(p.timestamp, record.key, record.value, own...)
			b.note(offset, record)
		}
	}
	b.bytes, err = builder.Finish(nil)
	return b, err
}

// keeps reports whether a header of a record goes into its dead letter.
func (p *batchPlan) keeps(header string) bool {
	switch header {
	case headerTopic, headerPartition, headerOffset, headerGroup, headerDeliveryCount, headerMessage, headerUncopied,
		headerTopicID:
		return false // from an earlier dead letter that was sent to the queue again
	case duetime.AtHeader, duetime.AfterHeader:
		return !p.delayed // such a topic might reject the dead letter for ever
	}
	return true
}

func (b *built) note(offset int64, r original) {
	b.records++
	b.sourceCodec = r.codec
	if r.missing == "" {
		return
	}
	if b.uncopied++; b.uncopied == 1 {
		b.firstUncopied, b.whyUncopied = offset, r.missing
	}
}

// offsetHeader is the index of headerOffset in the result of batchPlan.headers.
const offsetHeader = 2

// headers returns the headers in Kafka's order, without the value of the offset.
func (p *batchPlan) headers(l sharepartition.DeadLetter) []batch.RecordHeader {
	return []batch.RecordHeader{
		{Key: headerTopic, Value: []byte(p.source.Topic.Name)},
		{Key: headerPartition, Value: strconv.AppendInt(nil, int64(p.source.Index), 10)},
		offsetHeader: {Key: headerOffset},
		{Key: headerGroup, Value: []byte(p.group)},
		{Key: headerDeliveryCount, Value: strconv.AppendInt(nil, int64(l.DeliveryCount), 10)},
		{Key: headerMessage, Value: []byte(cause(l))},
	}
}

// maxSize returns an upper bound for the encoded size of a record.
func maxSize(r original, headers []batch.RecordHeader) int {
	size := recordOverhead + len(r.key) + len(r.value)
	for _, h := range headers {
		size += headerOverhead + len(h.Key) + len(h.Value)
	}
	return size
}
