package fetch

import (
	"math"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/replication/wholelog"
	"gregor/log"
	"gregor/log/batch"
)

// After a restore, an idle partition ends in a batch without records. A consumer that reads until its position reaches
// the end offset needs that batch. But many clients mishandle a response that has nothing else, so what a consumer gets
// depends on the form of its request. compat/clients/shapes tests these rules with the real clients.

// emptyBatchRule says what a consumer gets if its fetch offset is in a batch without records.
type emptyBatchRule int8

const (
	// sendEmpty treats it like any other batch.
	sendEmpty emptyBatchRule = iota
	// delayEmpty goes on to the next record. If there is none, the last empty batch is sent but does not end the wait,
	// because kafkajs and older versions of sarama would ask for it again without a pause.
	delayEmpty
	// withholdEmpty also goes on to the next record, and sends nothing if there is none.
	withholdEmpty
)

func emptyBatchRuleFor(r *kmsg.FetchRequest, clientID string) emptyBatchRule {
	switch {
	case r.Version >= 12:
		return sendEmpty
	case isKafkaGo(r):
		return withholdEmpty // it would go back to offset 1
	case r.Version == 4 && strings.HasPrefix(clientID, "aiokafka"):
		return delayEmpty // only its default client id tells it from kafka-python
	case r.Version <= 4:
		return withholdEmpty // kafka-python 2.0 would raise an IndexError, and older formats have no such batch
	}
	return delayEmpty
}

// mayMeetEmpty reports whether a slice has to be read again with sliceAfterEmpty. Skipped offsets begin a segment, and
// so a slice, but compaction leaves empty batches anywhere.
func (f *fetch) mayMeetEmpty(p *partitionFetch, s *log.Slice) bool {
	if f.emptyBatches == sendEmpty || p.forFollower() {
		return false
	}
	return s.FirstBatch == batch.HeaderSize ||
		f.emptyBatches == withholdEmpty && p.config.CleanupPolicy.Compact && s.Size > s.FirstBatch
}

// sliceAfterEmpty is slice for a read that may begin with empty batches, which it leaves out.
func (f *fetch) sliceAfterEmpty(p *partitionFetch, l wholelog.Log, left int) (log.Slice, error) {
	next := p.FetchOffset
	for {
		for h, err := range l.Headers(next, p.limit) {
			if err != nil {
				return log.Slice{}, err
			}
			if !wholelog.IsEmpty(h.Entry) {
				break
			}
			next = h.LastOffset + 1
		}
		slice, err := f.sliceUntilEmpty(p, l, next, left)
		if slice.FirstBatch == batch.HeaderSize { // compaction has emptied that batch meanwhile
			slice.Release()
			continue
		}
		if !p.exhausted || f.emptyBatches == withholdEmpty || next == p.FetchOffset {
			return slice, err
		}
		last, err := l.Fetch(log.FetchRequest{Offset: next - 1, MaxBytes: batch.HeaderSize, Limit: p.limit})
		if err == nil && last.FirstBatch == batch.HeaderSize && last.Offset < next {
			p.emptyBatch, err = last.Detach()
		}
		last.Release()
		return log.Slice{}, err
	}
}

// sliceUntilEmpty reads from offset. If empty batches are withheld, it stops before the next one, because kafka-go takes
// the bytes after it for a record.
func (f *fetch) sliceUntilEmpty(p *partitionFetch, l wholelog.Log, offset int64, left int) (log.Slice, error) {
	first := f.bytesRead == 0
	if f.emptyBatches != withholdEmpty {
		return p.fetch(l, log.FetchRequest{Offset: offset, MaxBytes: left, MinOne: first})
	}
	stopped := false
	trim := func(slice log.Slice) (size int, transactional bool, _ error) {
		limit := left
		if first {
			limit = max(left, slice.FirstBatch)
		}
		stopped = false
		for h, err := range slice.Headers() {
			if size >= limit {
				break
			}
			if err != nil || wholelog.IsEmpty(h.Entry) { // the next fetch reports the error
				stopped = true
				break
			}
			size += h.Size
		}
		return min(max(size, slice.FirstBatch), limit), true, nil
	}
	slice, err := p.fetch(l, log.FetchRequest{Offset: offset, MaxBytes: math.MaxInt, MinOne: true, Trim: trim})
	slice.Older = slice.Older || (stopped && slice.Size > 0) // waiting would not lengthen it
	return slice, err
}

// endAtFetchOffset reports the fetch offset as the end of a partition that has nothing more for the client, although
// its offsets go on. librdkafka and kafka-go know that they have read everything only if the two are equal. Clients that
// get every batch are told the true end, by which a mirror recognizes a gap.
func (f *fetch) endAtFetchOffset(p *partitionFetch) {
	if f.emptyBatches == sendEmpty || p.FetchOffset >= p.readable {
		return
	}
	p.lastStable = min(p.lastStable, p.FetchOffset)
	if p.readable >= p.highWatermark {
		p.highWatermark = p.FetchOffset
	}
}
