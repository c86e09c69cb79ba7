package kafkatest

import (
	"testing"
	"time"

	"gregor/log/batch"
)

// Record is one record of a test batch.
type Record struct {
	Key, Value string
	Timestamp  int64
}

// NewRecord returns a record.
func NewRecord(key, value string, timestamp int64) Record { return Record{key, value, timestamp} }

// NowMillis is a timestamp that every topic accepts.
func NowMillis() int64 { return time.Now().UnixMilli() }

// Batch makes a batch of records as an idempotence-free client would.
func Batch(t testing.TB, codec batch.Codec, records ...Record) []byte {
	t.Helper()
	return ProducerBatch(t, codec, -1, -1, -1, records...)
}

// ProducerBatch makes a batch of an idempotent producer; id -1 is none.
func ProducerBatch(t testing.TB, codec batch.Codec, id int64, epoch int16, sequence int32, records ...Record) []byte {
	t.Helper()
	o := batch.Options{Codec: codec, LeaderEpoch: -1}
	if id >= 0 {
		o.Producer = &batch.Producer{ID: id, Epoch: epoch, Sequence: sequence}
	}
	var w batch.Builder
	w.Reset(o)
	for _, r := range records {
		w.Append(r.Timestamp, []byte(r.Key), []byte(r.Value))
	}
	b, err := w.Finish(nil)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// Values lists the values of all records in a fetched set of batches, from an offset on.
func Values(t testing.TB, set []byte, from int64) []string {
	t.Helper()
	var out []string
	for len(set) >= batch.HeaderSize {
		h, err := batch.ReadHeader(set)
		if err != nil {
			t.Fatal(err)
		}
		if h.Size() > len(set) {
			break // cut off, as Kafka allows at the end
		}
		var r batch.Reader
		if err := r.Reset(set[:h.Size()], 0); err != nil {
			t.Fatal(err)
		}
		var rec batch.Record
		for r.Next(&rec) {
			if rec.Offset >= from {
				out = append(out, string(rec.Value))
			}
		}
		if r.Err() != nil {
			t.Fatal(r.Err())
		}
		set = set[h.Size():]
	}
	return out
}
