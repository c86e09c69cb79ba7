package integration_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/replication/wholelog"
	"gregor/broker/internal/storage/committed"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/testkit/seedtest"
	"gregor/internal/testkit/waittest"
	"gregor/log"
	"gregor/log/batch"
	"gregor/log/producer"
)

// twins are the topics "tiered" and "local", which get the same batches.
type twins struct {
	*tieredBroker
	random    *rand.Rand
	times     []int64
	sequences [4]int32 // by producer id
	open      [4]bool
	epoch     int32
}

func TestTieredTopicReadsLikeItsTwin(t *testing.T) {
	t.Parallel()
	for seed := range seedtest.RangeShort(t, 3, 1) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			w := twins{tieredBroker: startTiered(t), random: rand.New(rand.NewPCG(seed, 0))}
			shared := []string{"segment.bytes", "150000", "index.interval.bytes", []string{"4096", "0", "1000000"}[seed%3]}
			w.c.CreateTopic("local", 1, shared...)
			w.c.CreateTopic("tiered", 1, append(shared, "remote.storage.enable", "true", "local.retention.bytes", "150000")...)
			w.fill()
			l := wholelog.ForConsumer(w.Partition("tiered", 0))
			waittest.For(t, func() bool { return l.Size() < 300_000 })
			w.compare()
			for _, start := range []int64{1, 2} { // each deletes the newest record, and the first lies within a batch
				w.same("DeleteRecords", func(topic string) any {
					r := kafkatest.DeleteRecordsRequest(topic, 0, start)
					return kafkatest.Do[*kmsg.DeleteRecordsResponse](w.c, 2, r).Topics[0].Partitions[0]
				})
				w.compare()
			}
		})
	}
}

// fill writes batches of all sizes, with timestamps out of order and transactions that overlap. That of producer 3
// reaches from the first segment to the last.
func (w *twins) fill() {
	now := kafkatest.NowMillis() + 1e6 // ahead of the markers, whose timestamps differ between the twins
	w.append(3, now+9000, now+8000)
	for step := range int64(300) {
		switch id := w.random.IntN(3); {
		case step%100 == 50:
			w.epoch += 2
			w.SetLeader("tiered", 0, w.NodeID(), w.epoch)
			w.SetLeader("local", 0, w.NodeID(), w.epoch)
		case w.open[id] && w.random.IntN(3*id*id) == 0:
			w.end(id, w.random.IntN(2) == 0)
		default:
			w.append(id, []int64{now + 10*step, now + 10*step - 40, now + 10*step + 25}[w.random.IntN(3):]...)
		}
	}
	for id := 1; id < len(w.open); id++ {
		w.end(id, false)
	}
	w.same("Flush", func(topic string) any { return w.Partition(topic, 0).Log.Flush() })
}

// append writes a batch, which is transactional unless id is 0.
func (w *twins) append(id int, times ...int64) {
	options := batch.Options{Codec: batch.Codec(w.random.IntN(8) / 7)}
	if w.open[id] = id > 0; id > 0 {
		options.Transactional, options.Producer = true, &batch.Producer{ID: int64(id), Sequence: w.sequences[id]}
	}
	var builder batch.Builder
	builder.Reset(options)
	for _, at := range times {
		builder.Append(at, fmt.Append(nil, at), bytes.Repeat([]byte{byte(at)}, w.random.IntN(1<<w.random.IntN(16))))
	}
	w.times, w.sequences[id] = append(w.times, times...), w.sequences[id]+int32(len(times))
	stored, err := builder.Finish(nil)
	header, invalid := batch.ReadHeader(stored)
	w.same("Append", func(topic string) any {
		at, failed := w.Partition(topic, 0).Log.Append(stored, header, log.AppendOptions{LeaderEpoch: w.epoch})
		brokertest.Must(w.T, err, invalid, failed)
		return at.BaseOffset
	})
}

func (w *twins) end(id int, commit bool) {
	w.open[id] = false
	w.same("AppendMarker", func(topic string) any {
		at, err := w.Partition(topic, 0).Log.AppendMarker(producer.Marker{ProducerID: int64(id), Commit: commit}, w.epoch)
		brokertest.Must(w.T, err)
		return at.BaseOffset
	})
}

func (w *twins) same(what string, ask func(topic string) any) {
	w.T.Helper()
	if got, want := fmt.Sprint(ask("tiered")), fmt.Sprint(ask("local")); got != want {
		w.T.Fatalf("%s: the tiered topic has %.300q, and its twin %.300q", what, got, want)
	}
}

func (w *twins) compare() {
	l := w.Partition("local", 0).Log
	for _, offset := range w.random.Perm(int(l.EndOffset()) + 2) {
		maxBytes := w.random.Int32N(1 << w.random.IntN(18))
		w.same(fmt.Sprint("offset ", offset), func(topic string) any { return w.firstBatch(topic, int64(offset), maxBytes) })
	}
	if l.StartOffset() == 0 {
		w.same("read_committed", func(topic string) any { return w.c.CommittedValues(topic, 0) })
	}
	for version := range int16(4) {
		w.same(fmt.Sprint("Fetch v", version), func(topic string) any { return w.c.ConsumeLegacy(version, topic, 2, 150_000) })
	}
	for _, at := range append(w.times, 0, 1<<62, kafkatest.TimeLatest, kafkatest.TimeEarliest, kafkatest.TimeMax) {
		w.same(fmt.Sprint("timestamp ", at), func(topic string) any { return w.c.OffsetAt(topic, at) })
	}
	for _, at := range []int64{0, 1 << 62, kafkatest.TimeLatest, kafkatest.TimeEarliest} {
		w.same(fmt.Sprint("ListOffsets v0 at ", at), func(topic string) any {
			r := kafkatest.ListOffsetsRequest(topic, at, 0)
			r.Topics[0].Partitions[0].MaxNumOffsets = 100
			return kafkatest.Do[*kmsg.ListOffsetsResponse](w.c, 0, r).Topics[0].Partitions[0]
		})
	}
	for epoch := range w.epoch + 2 {
		w.same(fmt.Sprint("the end of epoch ", epoch), func(topic string) any {
			r := kafkatest.LeaderEpochRequest(topic, 0, -1, epoch)
			return kafkatest.Do[*kmsg.OffsetForLeaderEpochResponse](w.c, 4, r).Topics[0].Partitions[0]
		})
	}
	w.same("reading backward", func(topic string) any { return w.backward(topic) })
}

// firstBatch describes the response to a read_committed fetch, up to its first batch.
func (w *twins) firstBatch(topic string, offset int64, maxBytes int32) string {
	r := kafkatest.FetchRequest(topic, 0, offset, 0)
	r.IsolationLevel, r.Topics[0].Partitions[0].PartitionMaxBytes = 1, maxBytes
	p := kafkatest.Do[*kmsg.FetchResponse](w.c, 12, r).Topics[0].Partitions[0]
	h, err := batch.ReadHeader(p.RecordBatches)
	aborted := !h.Control() && slices.ContainsFunc(p.AbortedTransactions,
		func(a kmsg.FetchResponseTopicPartitionAbortedTransaction) bool {
			return a.ProducerID == h.ProducerID && a.FirstOffset <= h.BaseOffset
		})
	if h.Control() {
		h.CRC, h.BaseTimestamp, h.MaxTimestamp = 0, 0, 0
	}
	return fmt.Sprint(kerr.ErrorForCode(p.ErrorCode), p.LogStartOffset, p.LastStableOffset, h, aborted, err,
		batch.Verify(p.RecordBatches))
}

// backward lists the records as the console's pages find them.
func (w *twins) backward(topic string) (records []string) {
	l := wholelog.Waiting(w.T.Context(), w.Partition(topic, 0))
	var reader committed.Reader
	for _, segment := range committed.Segments(l.Log, committed.Readable(l, committed.ReadUncommitted)) {
		for reader.Backward(l, segment, committed.ReadUncommitted); reader.NextBatch(); {
			for record := (batch.Record{}); reader.NextRecord(&record); {
				records = append(records, fmt.Sprint(record.Offset, reader.Outcome()))
			}
		}
		brokertest.Must(w.T, reader.Err())
	}
	return records
}
