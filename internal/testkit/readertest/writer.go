package readertest

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// writer writes in transactions if it has an id. Otherwise it writes the keys of the compacted topic.
type writer struct {
	*client
	id string
}

// run starts a new producer after every error, which aborts what the last has left open.
func (w *writer) run() {
	for w.pause(w.options.Pace) {
		producer, err := kgo.NewClient(w.producerOptions()...)
		if err != nil {
			panic(err) // only wrong options fail
		}
		for err == nil && w.pause(w.options.Pace) {
			err = w.write(producer)
		}
		producer.Close()
	}
}

func (w *writer) producerOptions() []kgo.Opt {
	options := []kgo.Opt{
		kgo.WithContext(w.ctx), kgo.SeedBrokers(w.options.Servers()...), kgo.Dialer(w.options.Dial),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0), kgo.DisableClientMetrics(),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.MetadataMinAge(max(w.options.Pace, reconnectPause)),
		kgo.RequestTimeoutOverhead(w.options.Timeout), kgo.ProduceRequestTimeout(w.options.Timeout),
	}
	if w.id != "" {
		options = append(options, kgo.TransactionalID(w.id), kgo.TransactionTimeout(5*w.options.Timeout))
	}
	return options
}

func (w *writer) write(producer *kgo.Client) error {
	if w.id == "" {
		// The keys with high numbers are rare, so compaction has to keep old records between those that it removes.
		key := fmt.Append(nil, w.random.IntN(1+w.random.IntN(30)))
		return w.produce(producer, &kgo.Record{Topic: Compacted, Key: key, Value: w.value()})
	}
	if err := producer.BeginTransaction(); err != nil {
		return err
	}
	for more := true; more; more = w.oneIn(3) {
		if err := w.produce(producer, w.records()...); err != nil {
			return err
		}
		w.pause(w.options.Pace / 2) // so that transactions overlap each other, and segments
	}
	ctx, cancel := context.WithTimeout(w.ctx, time.Minute)
	defer cancel()
	return producer.EndTransaction(ctx, kgo.TransactionEndTry(!w.oneIn(3)))
}

// produce is ProduceSync, except that it returns when the load stops. Only Close fails the records that a stopped
// client still holds.
func (w *writer) produce(producer *kgo.Client, records ...*kgo.Record) error {
	results := make(chan error, len(records))
	for _, r := range records {
		producer.Produce(w.ctx, r, func(_ *kgo.Record, err error) { results <- err })
	}
	for range records {
		select {
		case <-w.ctx.Done():
			return w.ctx.Err()
		case err := <-results:
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// records returns a few records for the topics that are not compacted.
func (w *writer) records() (records []*kgo.Record) {
	for range 1 + w.random.IntN(3) {
		p := pick(w.random, partition{Expiring, 0}, partition{Expiring, 1}, partition{Tiered, 0})
		records = append(records, &kgo.Record{Topic: p.topic, Partition: p.index, Value: w.value()})
	}
	return records
}

func (w *writer) value() []byte { return make([]byte, 1+w.random.IntN(200)) }
