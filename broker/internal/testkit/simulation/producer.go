package simulation

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/testkit/kafkatest"
	"gregor/log/batch"
)

const (
	// maxPause limits the random pause between two batches. Long pauses make virtual time cheap.
	maxPause = 4 * time.Second
	// rushTime is how long producers write without a pause when a fault begins, so that it meets writes in flight.
	rushTime = 50 * time.Millisecond
	// maxBurst limits the batches that wait for one acknowledgement. A broker recognizes repetitions of the last five.
	maxBurst = 3
)

// unsent is a batch and the offset that it must get.
type unsent struct {
	data   []byte
	offset int64
}

// producer is an idempotent producer that waits for acks=all after every few batches.
type producer struct {
	run       *run
	partition *partition
	session   *session
	random    *rand.Rand
	id        int64
	next      int64 // offset and sequence number
	leader    int32 // -1 if unknown
}

// produce writes until stop ends and the last batch is acknowledged, or until the run fails.
func (w *producer) produce(stop context.Context) {
	defer w.session.close()
	repeat(stop, w.random, w.partition.rush, w.deliver)
}

// repeat calls write until stop ends. It pauses between the calls, except for a moment after a signal on rush.
func repeat(stop context.Context, random *rand.Rand, rush <-chan struct{}, write func()) {
	var rushUntil time.Time
	for stop.Err() == nil {
		write()
		if time.Now().Before(rushUntil) {
			continue
		}
		select {
		case <-stop.Done():
		case <-time.After(time.Duration(random.Int64N(int64(maxPause)))):
		case <-rush:
			rushUntil = time.Now().Add(rushTime)
		}
	}
}

// nextBatch returns a batch that no other partition has, also not one of an earlier topic with the same name.
func (w *producer) nextBatch() (b []byte, offset int64) {
	offset = w.next
	var builder batch.Builder
	builder.Reset(batch.Options{LeaderEpoch: -1, Producer: &batch.Producer{ID: w.id, Sequence: int32(offset)}})
	for range 1 + w.random.IntN(3) {
		value := fmt.Appendf(nil, "%s %d %x", w.partition, w.next, w.random.Uint64())
		if w.random.IntN(16) == 0 {
			value = append(value, make([]byte, 1500)...) // more than one packet
		}
		builder.Append(time.Now().UnixMilli(), nil, value)
		w.next++
	}
	b, err := builder.Finish(nil)
	w.run.check(err)
	return b, offset
}

// deliver repeats the next few batches until the last is acknowledged, after any error. Even
// OUT_OF_ORDER_SEQUENCE_NUMBER does not prove a loss, because it may come from a deposed leader.
func (w *producer) deliver() {
	burst := make([]unsent, 1+w.random.IntN(maxBurst))
	for i := range burst {
		b, offset := w.nextBatch()
		burst[i] = unsent{b, offset}
		stored := slices.Clone(b)
		batch.Stamp(stored, offset, -1)
		w.partition.add(stored)
	}
	for began := time.Now(); w.run.ctx.Err() == nil; w.run.sleep(retryBackoff) {
		err := w.sendBurst(burst)
		w.partition.attempted(err)
		if err == nil {
			w.run.availability.waited(began)
			return
		}
		w.leader = -1
	}
}

// sendBurst sends all batches but the last with acks=1, so that records reach the leader while its followers sync. The
// sequence numbers make the acknowledgement of the last cover them all.
func (w *producer) sendBurst(burst []unsent) error {
	for i, b := range burst {
		acks := int16(1)
		if i == len(burst)-1 {
			acks = -1
		}
		got, err := w.send(b.data, acks)
		if err != nil {
			return err
		}
		if got != b.offset {
			w.run.failf("%w: %s acknowledged the batch for offset %d at offset %d", ErrRecords, w.partition,
				b.offset, got)
		}
	}
	return nil
}

func (w *producer) send(b []byte, acks int16) (offset int64, err error) {
	if w.leader < 0 {
		if w.leader, err = w.session.findLeader(w.run.ctx, w.partition); err != nil {
			return -1, err
		}
	}
	timeout := w.run.availability.requestTimeout()
	req := kafkatest.ProduceRequest(w.partition.topic, w.partition.index, acks, b)
	req.TimeoutMillis = int32(timeout.Milliseconds())
	resp, err := ask[*kmsg.ProduceResponse](w.run.ctx, w.session, w.leader, timeout, req)
	if err != nil {
		return -1, err
	}
	result := resp.Topics[0].Partitions[0]
	return result.BaseOffset, refusal(w.leader, result.ErrorCode)
}
