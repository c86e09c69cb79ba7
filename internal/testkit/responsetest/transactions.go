package responsetest

import (
	"cmp"
	"encoding/binary"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/log/batch"
)

// outcome is how a transaction has ended. It is empty if that is not known.
type outcome string

const (
	aborted   outcome = "aborted"
	committed outcome = "committed"
)

// readBatches decodes the headers of the whole batches in a response, and counts those and the messages of older
// formats. A size limit may have cut off the last.
func readBatches(data []byte, now tick) (batches []knownBatch, whole int) {
	for {
		size, err := batch.EntrySize(data)
		if err != nil || size > len(data) {
			return batches, whole
		}
		whole++
		if header, err := batch.ReadHeader(data[:size]); err == nil {
			b := knownBatch{Header: header, known: now, fetched: now}
			if header.Control() {
				b.outcome = readMarker(data[:size])
			}
			batches = append(batches, b)
		}
		data = data[size:]
	}
}

// readMarker returns no outcome for a marker whose record compaction has removed.
func readMarker(data []byte) outcome {
	const keySize, abortType, commitType = 4, 0, 1
	for _, record := range keyedRecords(data) {
		if len(record.Key) != keySize {
			continue
		}
		switch binary.BigEndian.Uint16(record.Key[2:]) {
		case abortType:
			return aborted
		case commitType:
			return committed
		}
	}
	return ""
}

// verdict is what a response has made a client conclude about a transactional batch.
type verdict struct {
	offset, producer int64
	told             outcome
	from             fetched // without the response
}

// noteVerdicts treats the batches as Java's consumer does: a producer's batches are dropped from a listed first offset
// up to its next abort marker.
func (c *Checker) noteVerdicts(f *fetched, batches []knownBatch) {
	listed := slices.Clone(f.got.AbortedTransactions)
	slices.SortFunc(listed, func(a, b kmsg.FetchResponseTopicPartitionAbortedTransaction) int {
		return cmp.Compare(a.FirstOffset, b.FirstOffset)
	})
	from := fetched{exchange: f.exchange, partition: f.partition, asked: f.asked}
	dropping := map[int64]bool{}
	for _, b := range batches {
		for len(listed) > 0 && listed[0].FirstOffset <= b.LastOffset() {
			dropping[listed[0].ProducerID] = true
			listed = listed[1:]
		}
		if b.outcome == aborted {
			delete(dropping, b.ProducerID)
		}
		if !b.Transactional() || !b.hasRecords() {
			continue
		}
		v := verdict{offset: b.BaseOffset, producer: b.ProducerID, told: committed, from: from}
		if dropping[b.ProducerID] {
			v.told = aborted
		}
		if !c.settle(f.partition, v) {
			f.partition.verdicts = appendBounded(f.partition.verdicts, v, maxPending)
		}
	}
}

// settleVerdicts checks the verdicts whose markers some client has fetched by now.
func (c *Checker) settleVerdicts(p *partition) {
	p.verdicts = slices.DeleteFunc(p.verdicts, func(v verdict) bool { return c.settle(p, v) })
}

// settle compares a verdict with the next marker of its producer, and reports whether that is known.
func (c *Checker) settle(p *partition, v verdict) bool {
	next := v.offset
	for _, b := range p.batches[p.find(v.offset):] {
		if b.BaseOffset > next {
			return false // the marker may be among the offsets that no client has seen
		}
		next = b.LastOffset() + 1
		if !b.Control() || b.ProducerID != v.producer {
			continue
		}
		if b.outcome != "" && b.outcome != v.told {
			c.breach(AbortedListed, v.from.tell(
				"the batch at %d of producer %d arrives as %s, but the marker at %d has %s it",
				v.offset, v.producer, v.told, b.BaseOffset, b.outcome))
		}
		return true
	}
	return false
}
