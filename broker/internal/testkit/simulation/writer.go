package simulation

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/testkit/kafkatest"
	"gregor/log/batch"
)

const (
	// These limit the large batches. The upper one is below the default of max.message.bytes.
	minLargeBatch, maxLargeBatch = 16 << 10, 900 << 10
	// fillPause is the pause between the batches that fill the disks.
	fillPause = 50 * time.Millisecond
	// maxPause limits the random pause between two batches. Long pauses make virtual time cheap.
	maxPause = 4 * time.Second
	// rushTime is how long writers write without a pause when a fault begins, so that it meets writes in flight.
	rushTime = 50 * time.Millisecond
	// maxBurst limits the batches that wait for one acknowledgement. A broker recognizes repetitions of the last five.
	maxBurst = 3
	// writeTimeout is how long a writer waits for a response, except in the standard setup.
	writeTimeout = 5 * time.Second
)

// ErrRefused is the violation of a write that is refused for no reason that the manual gives.
var ErrRefused = errors.New("refused without a reason")

// writer writes to partitions of a drawn topic in turn, and repeats each batch until it is acknowledged.
type writer struct {
	*lane   // the one whose turn it is
	lanes   []*lane
	run     *run
	keys    int
	session *session
	random  *rand.Rand
	// producer is nil for a plain writer, and until an idempotent one has an id. The lanes have its sequence numbers.
	producer *batch.Producer
	// open is nil between transactions, and for a writer without them.
	open *transaction
}

// lane is what a writer knows of one partition.
type lane struct {
	history  *history
	leader   int32 // -1 if unknown
	epoch    int32 // of the leader that was last found
	sequence int32
	// next is the offset that follows the last acknowledged record.
	next int64
	// last is the last record that was acknowledged in the present epoch of the producer, if any. lastEpoch is what
	// epoch was then.
	last      *entry
	lastEpoch int32
}

func (r *run) newWriter(t *drawnTopic, lanes []*lane) *writer {
	s := r.client.newSession(int(lanes[0].history.index))
	s.dialer.ClientID = writerID
	if r.draw.has(firstTransactions) {
		s.dialer.Highest = firstTransactionVersions()
	}
	return &writer{lane: lanes[0], lanes: lanes, run: r, keys: t.keys, session: s, random: r.fork()}
}

// setProducer takes an id and an epoch with which nothing has been written.
func (w *writer) setProducer(id int64, epoch int16) {
	w.producer = &batch.Producer{ID: id, Epoch: epoch}
	for _, l := range w.lanes {
		l.sequence = 0
		l.last = nil
	}
}

// pending is a batch that waits for its acknowledgement.
type pending struct {
	entries []*entry
	values  [][]byte
	names   []batch.RecordHeader
	codec   batch.Codec
	size    int // of the values
	// sent says that a broker may have it, and encoded is what was sent under the present producer id.
	sent    bool
	encoded []byte
	// offset is that of the last response.
	offset int64
}

// write writes until stop ends. The last batch may then be unacknowledged.
func (w *writer) write(stop context.Context) {
	defer w.session.close()
	deliver := func(stop context.Context, p *pending) { w.deliver(stop, p) }
	switch {
	case w.run.draw.has(transactionalWriters):
		deliver = w.transact
		defer w.abortOpen()
	case w.run.draw.has(leaderAcks):
		deliver = w.deliverWithMore
	}
	for w.run.filling.Load() && stop.Err() == nil {
		for _, w.lane = range w.lanes {
			deliver(stop, w.nextBatch(8, int(w.run.draw.diskSize/256)))
		}
		w.run.sleep(fillPause)
	}
	var rushUntil time.Time
	for stop.Err() == nil {
		for _, w.lane = range w.lanes {
			deliver(stop, w.usualBatch())
		}
		if time.Now().Before(rushUntil) {
			continue
		}
		select {
		case <-stop.Done():
		case <-time.After(upTo(w.random, maxPause)):
		case <-w.history.rush:
			rushUntil = time.Now().Add(rushTime)
		}
	}
}

func (w *writer) usualBatch() *pending { return w.nextBatch(1+w.random.IntN(3), w.batchSize()) }

func (w *writer) batchSize() int {
	d := w.run.draw
	switch n := w.random.IntN(16); {
	case n == 0:
		return 1500 // more than one packet
	case n == 1 && d.has(largeBatches):
		size := int(minLargeBatch * math.Pow(maxLargeBatch/minLargeBatch, w.random.Float64()))
		if d.isTight() {
			return min(size, int(d.diskSize/100)) // so that one batch is not the whole reserve
		}
		return size
	}
	return 3 + w.random.IntN(200)
}

func (w *writer) nextBatch(records, size int) *pending {
	p := &pending{size: min(size, w.history.allowed.largestValues())}
	if w.random.IntN(16) == 0 {
		p.codec = oneOf(w.random, batch.Snappy, batch.LZ4)
	}
	noise := rand.NewChaCha8([32]byte{byte(w.random.Uint32()), byte(w.random.Uint32()), byte(w.random.Uint32())})
	atFirst := visible
	if w.run.draw.has(transactionalWriters) {
		atFirst = withheld
	}
	for range records {
		var value []byte
		if !w.history.allowed.compacted || w.random.IntN(8) > 0 {
			value = make([]byte, p.size/records)
			_, _ = noise.Read(value) // never fails
		}
		e, name := w.history.add(fmt.Sprint(w.random.IntN(w.keys)), value, atFirst)
		p.entries = append(p.entries, e)
		p.values = append(p.values, value)
		p.names = append(p.names, name)
	}
	return p
}

func (w *writer) deliverWithMore(stop context.Context, first *pending) {
	burst := []*pending{first}
	for range w.random.IntN(maxBurst) {
		burst = append(burst, w.usualBatch())
	}
	w.deliver(stop, burst...)
}

// deliver repeats a few batches until the last is acknowledged with acks=all. The others have acks=1, so that records
// reach the leader while its followers sync.
func (w *writer) deliver(stop context.Context, burst ...*pending) {
	w.history.beginWait()
	for began := time.Now(); stop.Err() == nil; w.run.sleep(w.backoff()) {
		err := w.sendBurst(stop, burst)
		if err == nil {
			w.acknowledge(burst)
			w.run.availability.waited(began)
			return
		}
		w.history.attempted(err)
		w.leader = -1
		if errors.Is(err, kerr.RecordListTooLarge) {
			// The operator has lowered segment.bytes. An earlier attempt may still have been stored.
			for _, p := range burst {
				w.history.sending(p.entries, 0, true)
			}
			w.producer = nil
			return
		}
		isOutOfOrder := errors.Is(err, kerr.OutOfOrderSequenceNumber)
		hasGap := isOutOfOrder && (w.run.incidents.presentIn(byLoss, w.history.topic) || w.mayBeForgotten())
		if w.open != nil && (hasGap || isFenced(err)) {
			w.producer = nil
			return
		}
		if hasGap {
			// The leader may lack earlier batches for good, so the writer starts over as real producers do.
			w.producer = nil
			for _, p := range burst {
				p.encoded = nil
			}
		}
	}
}

// backoff is short where the waits are measured. Elsewhere they are long, and retries would be most of the cost.
func (w *writer) backoff() time.Duration {
	if w.run.draw.standard {
		return retryBackoff
	}
	return 3 * retryBackoff
}

// acknowledge notes a burst whose last batch is acknowledged. Only sequence numbers make that cover the others, which a
// change of the leader may lose otherwise.
func (w *writer) acknowledge(burst []*pending) {
	if w.producer == nil {
		burst = burst[len(burst)-1:]
	}
	for _, p := range burst {
		if w.run.draw.standard && p.offset != w.next {
			w.run.failf("%w: %s acknowledged the batch for offset %d at offset %d", ErrRecords, w.history.name,
				w.next, p.offset)
		}
		w.next = p.offset + int64(len(p.entries))
		w.run.check(w.history.acknowledge(p.entries, p.offset))
		w.sequence += int32(len(p.entries))
		w.last = p.entries[len(p.entries)-1]
		w.lastEpoch = w.epoch
	}
	w.history.attempted(nil)
}

func (w *writer) sendBurst(ctx context.Context, burst []*pending) (err error) {
	if w.producer == nil && (w.open != nil || !w.run.draw.has(plainWriters)) {
		if err := w.initProducer(ctx); err != nil {
			return err
		}
	}
	if err := w.addPartition(ctx); err != nil {
		return err
	}
	if w.leader < 0 {
		if w.leader, w.epoch, err = w.session.findLeader(ctx, w.history.partition); err != nil {
			return err
		}
	}
	earlier := 0
	for i, p := range burst {
		if p.encoded == nil || w.producer == nil {
			w.encode(p, earlier)
		}
		earlier += len(p.entries)
		acks := int16(1)
		if i == len(burst)-1 {
			acks = -1
		}
		if err := w.send(ctx, p, acks); err != nil {
			return err
		}
	}
	return nil
}

func (w *writer) send(ctx context.Context, p *pending, acks int16) error {
	timeout := w.run.availability.requestTimeout()
	req := kafkatest.ProduceRequest(w.history.topic, w.history.index, acks, p.encoded)
	if w.open != nil {
		req.TransactionID = new(w.transactionalID())
	}
	req.TimeoutMillis = int32((timeout * 4 / 5).Milliseconds())
	resp, err := ask[*kmsg.ProduceResponse](ctx, w.session, w.leader, timeout, req)
	if err != nil {
		return err
	}
	result := resp.Topics[0].Partitions[0]
	if err := refusal(w.leader, result.ErrorCode); err != nil {
		err = fmt.Errorf("%w %s", err, kafkatest.Text(result.ErrorMessage))
		if !w.mayBeRefused(p, err) {
			w.run.failf("%w: a write to %s: %v", ErrRefused, w.history.name, err)
		}
		return err
	}
	p.offset = result.BaseOffset
	return nil
}

func (w *writer) initProducer(ctx context.Context) error {
	req, node, err := w.initRequest(ctx)
	if err != nil {
		return err
	}
	resp, err := ask[*kmsg.InitProducerIDResponse](ctx, w.session, node, 2*shortTimeout, req)
	if err != nil {
		return err
	}
	if resp.ErrorCode == 0 {
		w.setProducer(resp.ProducerID, resp.ProducerEpoch)
	}
	return refusal(node, resp.ErrorCode)
}

// encode makes a batch that the broker takes for a new one. It follows a number of unacknowledged records.
func (w *writer) encode(p *pending, earlier int) {
	var producer *batch.Producer
	if w.producer != nil {
		producer = new(*w.producer)
		producer.Sequence = w.sequence + int32(earlier)
	}
	var builder batch.Builder
	builder.Reset(batch.Options{LeaderEpoch: -1, Codec: p.codec, Producer: producer, Transactional: w.open != nil})
	size := batch.HeaderSize
	for i, e := range p.entries {
		const overhead = 64 // the key, the header and the lengths
		builder.Append(e.sent.UnixMilli(), []byte(e.key), p.values[i], p.names[i])
		size += len(p.values[i]) + overhead
	}
	var err error
	p.encoded, err = builder.Finish(nil)
	w.run.check(err)
	w.history.sending(p.entries, size, p.sent)
	w.history.sendingBatch(p.encoded)
	p.sent = true
}

// mayBeRefused reports whether an error in a response has a reason. watchWriters limits how long it may last.
func (w *writer) mayBeRefused(p *pending, err error) bool {
	switch {
	case errors.Is(err, kerr.KafkaStorageError):
		leader := fmt.Sprint("node", w.leader)
		hasFault := w.run.incidents.present(leader)&(byDiskError|byStall|byFullDisk|byDamage) != 0
		return hasFault || w.run.watermarks.mayStop(leader, time.Now()) ||
			w.run.journal.excuses(borrowedRoom, w.run.mayStopForCopy(w.run.machine(leader))) ||
			w.run.journal.excuses(outrunRemoval, w.run.hasJustFilled() && w.run.space.hasOverflowed(leader))
	case errors.Is(err, kerr.RecordListTooLarge):
		return p.size > w.history.allowed.largestValues()
	case errors.Is(err, kerr.OutOfOrderSequenceNumber):
		return w.run.journal.excuses(otherLeader, w.epoch != w.lastEpoch || !w.run.isCalm())
	case isFenced(err):
		return w.mayBeFenced()
	case errors.Is(err, kerr.ConcurrentTransactions):
		return w.open != nil // the markers of the last one are still being written
	}
	return kerr.IsRetriable(err) && !errors.Is(err, kerr.CorruptMessage)
}

// watchWriters fails the run if a writer waits for longer than the faults and the disks explain.
func (r *run) watchWriters() {
	for r.sleep(time.Second) {
		for _, h := range r.histories() {
			since, cause := h.waiting()
			if cause == nil || !r.availability.waited(since) {
				continue
			}
			// In the standard setup, the other nodes take over from one whose disk is full. Elsewhere any disk may hold
			// up a writer, since it needs the quorum for its id and a coordinator for its transactions.
			if r.draw.standard || !r.watermarks.mayStop("", time.Now().Add(-promisedWait)) {
				r.failf("%w: %s has taken no write for %v: %v", kindOfWait(cause), h.name, r.availability.patience(), cause)
			}
		}
	}
}
