package delivery

import (
	"context"
	"encoding/binary"
	"flag"
	"fmt"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/compat/harness"
	"gregor/internal/testkit/seedtest"
)

var (
	full     = flag.Bool("full", false, "run BenchmarkDelivery with a million and with ten million records")
	fullRate = flag.Int("rate", 10_000, "how many of the ten million records are due each second")
)

const (
	benchPartitions = 4
	valueBytes      = 100
)

// workload is a number of records whose due times are scattered evenly, in no relation to their offsets.
type workload struct {
	records, perSecond int
	watched            time.Duration // for how long from the first due time lateness is measured
}

// BenchmarkDelivery reports how long after their due time records reach a consumer of the target, and how much higher
// the broker's resident memory peaks than that of a broker which takes such records into an ordinary topic.
//
//	go -C compat test ./faults/delivery -run '^$' -bench . -benchtime 1x -full
func BenchmarkDelivery(b *testing.B) {
	workloads := []workload{{100_000, 10_000, 3 * time.Second}}
	if *full {
		workloads = []workload{{1_000_000, 10_000, 15 * time.Second}, {10_000_000, *fullRate, 15 * time.Second}}
	}
	for _, w := range workloads {
		b.Run(fmt.Sprintf("records=%d/due-per-second=%d", w.records, w.perSecond), func(b *testing.B) {
			for b.Loop() {
				w.run(b)
			}
			b.ReportMetric(0, "ns/op")
		})
	}
}

func (w workload) run(b *testing.B) {
	plain := harness.Start(b, harness.Config{})
	plain.Create(b, benchPartitions, nil, "later")
	began := time.Now()
	sample := w
	sample.records = min(w.records, 1_000_000) // more would only take longer
	_, baseline := sample.load(b, plain, began, 0)
	plainTime := time.Since(began) * time.Duration(w.records/sample.records)
	plain.Stop(b)

	broker := harness.Start(b, harness.Config{})
	defer broker.Stop(b)
	broker.Create(b, benchPartitions, nil, "target")
	broker.Create(b, benchPartitions, []string{"gregor.deliver.to=target", "gregor.deliver.headers=true"}, "later")
	consumer := reader(b, broker, "target")
	defer consumer.Close()
	began = time.Now()
	first := began.Add(2*plainTime + 2*time.Second)
	expected, peak := w.load(b, broker, first, w.watched)
	b.ReportMetric(float64(w.records)/plainTime.Seconds(), "plain-records/s")
	b.ReportMetric(float64(w.records)/time.Since(began).Seconds(), "waiting-records/s")
	if over := time.Since(first); over > 0 {
		b.Fatalf("producing ended %v after the first record was due; run it again on a quieter machine", over)
	}

	ctx, cancel := context.WithDeadline(b.Context(), first.Add(w.watched+time.Minute))
	defer cancel()
	lateness := make([]time.Duration, 0, expected)
	for len(lateness) < expected {
		fetches := consumer.PollFetches(ctx)
		now := time.Now()
		if err := fetches.Err(); err != nil {
			b.Fatalf("after %d of %d records: %v", len(lateness), expected, err)
		}
		fetches.EachRecord(func(r *kgo.Record) {
			if due := int64(binary.BigEndian.Uint64(r.Value)); due < first.UnixMilli()+w.watched.Milliseconds() {
				lateness = append(lateness, now.Sub(time.UnixMilli(due)))
			}
		})
		peak = max(peak, broker.RSS(b))
	}
	slices.Sort(lateness)
	if lateness[0] < 0 {
		b.Errorf("a record was %v early", -lateness[0])
	}
	for name, i := range map[string]int{"p50": expected / 2, "p99": expected * 99 / 100, "max": expected - 1} {
		b.ReportMetric(lateness[i].Seconds()*1000, name+"-late-ms")
	}
	b.ReportMetric(float64(baseline)/1e6, "plain-MB")
	b.ReportMetric(float64(peak-baseline)/1e6, "added-MB")
}

// load produces the records. It returns how many are due within watched, and the broker's highest resident memory.
func (w workload) load(
	b *testing.B, broker *harness.Broker, first time.Time, watched time.Duration,
) (n int, peak int64) {
	client := broker.Client(b, kgo.DefaultProduceTopic("later"), kgo.ProducerBatchCompression(kgo.NoCompression()),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.MaxBufferedRecords(50_000))
	defer client.Close()
	check := func(_ *kgo.Record, err error) {
		if err != nil {
			b.Error(err)
		}
	}
	span := int64(w.records) * 1000 / int64(w.perSecond)
	random := seedtest.Rand(b)
	for i := 0; i < w.records && (i%10_000 != 0 || !b.Failed()); i++ {
		delay := random.Int64N(span)
		if delay < watched.Milliseconds() {
			n++
		}
		due := first.UnixMilli() + delay
		data := make([]byte, valueBytes, valueBytes+len("1800000000000"))
		binary.BigEndian.PutUint64(data, uint64(due))
		text := strconv.AppendInt(data[valueBytes:], due, 10)
		client.Produce(b.Context(), &kgo.Record{
			Partition: int32(i % benchPartitions), Value: data,
			Headers: []kgo.RecordHeader{{Key: "gregor-deliver-at", Value: text}},
		}, check)
		if i%10_000 == 0 {
			peak = max(peak, broker.RSS(b))
		}
	}
	if err := client.Flush(b.Context()); err != nil || b.Failed() {
		b.Fatal("producing failed: ", err)
	}
	return n, max(peak, broker.RSS(b))
}
