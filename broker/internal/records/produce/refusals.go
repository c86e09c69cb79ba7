package produce

import (
	"errors"
	"fmt"
	"hash/maphash"
	"math"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/kafkaerr"
	"gregor/log/batch"
	"gregor/log/producer"
)

// maxRefusals bounds the memory of one connection at about 300 KiB.
const maxRefusals = 10_000

// refusals has the last batch of each producer and partition that got a retriable error on one connection.
//
// An idempotent producer has several batches in flight. If the cause of an error passes between two of them, the second
// arrives behind a gap in the sequence that the broker has made. OUT_OF_ORDER_SEQUENCE_NUMBER would make librdkafka
// bump its epoch and send stored batches again, and a log that does not know the producer would accept the batch out of
// order. It gets a retriable error instead. A retry starts again at a sequence that is not later than the last refused
// one, so a real gap is still reported.
type refusals struct {
	seed maphash.Seed
	// sequences is keyed by the hash of a sequenceKey, because the name of an unknown topic can be long.
	sequences map[uint64]int32
}

// sequenceKey identifies one series of sequence numbers. A request has either the topic's name or its id.
type sequenceKey struct {
	topic      string
	topicID    [16]byte
	partition  int32
	producerID int64
	epoch      int16
}

// sequenceOf reads the header of a batch that may not have been checked. It reports false if that has no sequence.
func sequenceOf(t *kmsg.ProduceRequestTopic, p *kmsg.ProduceRequestTopicPartition) (sequenceKey, int32, bool) {
	h, err := batch.ReadHeader(p.Records)
	key := sequenceKey{t.Topic, t.TopicID, p.Partition, h.ProducerID, h.ProducerEpoch}
	return key, h.BaseSequence, err == nil && h.ProducerID >= 0 && h.BaseSequence >= 0
}

// isLater compares sequence numbers, which wrap around after math.MaxInt32.
func isLater(a, b int32) bool { return a != b && (a-b)&math.MaxInt32 <= math.MaxInt32/2 }

// refusals returns nil if the connection has none.
func (req *request) refusals() *refusals {
	if req.conn == nil {
		return nil
	}
	r, _ := req.conn.HandlerState.(*refusals)
	return r
}

// followsRefusal reports whether an earlier batch of the same producer and partition may still await its retry.
func (req *request) followsRefusal(t *kmsg.ProduceRequestTopic, p *kmsg.ProduceRequestTopicPartition) bool {
	r := req.refusals()
	if r == nil {
		return false
	}
	key, sequence, ok := sequenceOf(t, p)
	refused, found := r.sequences[maphash.Comparable(r.seed, key)]
	return ok && found && isLater(sequence, refused)
}

// retryGap turns the error of a batch that follows a refusal into one on which every client retries.
func retryGap(err error) error {
	if !errors.Is(err, producer.ErrOutOfOrder) {
		return err
	}
	return fmt.Errorf("an earlier batch of this producer got a retriable error, and must be sent again first: %w",
		kerr.NotEnoughReplicas)
}

// noteResult records the error of a batch, which is nil if it was appended.
func (req *request) noteResult(t *kmsg.ProduceRequestTopic, p *kmsg.ProduceRequestTopicPartition, err error) {
	r := req.refusals()
	temporary := err != nil && isTemporary(kafkaerr.Of(err))
	if req.conn == nil || r == nil && !temporary {
		return
	}
	key, sequence, ok := sequenceOf(t, p)
	if !ok {
		return
	}
	if r == nil {
		r = &refusals{seed: maphash.MakeSeed(), sequences: map[uint64]int32{}}
		req.conn.HandlerState = r
	}
	switch hash := maphash.Comparable(r.seed, key); {
	case temporary:
		r.add(hash, sequence)
	case err != nil || !isLater(r.sequences[hash], sequence):
		delete(r.sequences, hash)
	}
	if len(r.sequences) == 0 {
		req.conn.HandlerState = nil
	}
}

// isTemporary leaves out CORRUPT_MESSAGE, which clients may retry although the fault is in the batch.
func isTemporary(err *kerr.Error) bool { return err.Retriable && err != kerr.CorruptMessage }

// add makes room by dropping a random entry. Entries stay behind when their producers move on to another leader.
func (r *refusals) add(hash uint64, sequence int32) {
	delete(r.sequences, hash)
	for other := range r.sequences {
		if len(r.sequences) < maxRefusals {
			break
		}
		delete(r.sequences, other)
	}
	r.sequences[hash] = sequence
}
