package crash

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/compat/harness"
)

// TestMorePartitionsThanOpenFiles writes to and reads from four times as many partitions as the broker may have
// files, with requests that cover them all, across a kill and a clean restart.
func TestMorePartitionsThanOpenFiles(t *testing.T) {
	const partitions = 512 // of each topic
	b := harness.Start(t, harness.Config{FileLimit: 256})
	b.Create(t, partitions, nil, "synced")
	b.Create(t, partitions, []string{"flush.messages=9223372036854775807"}, "unsynced")
	topics := []string{"synced", "unsynced"}

	writeToAll(t, b, topics, partitions, 0)
	b.Kill(t)
	b.Up(t)
	writeToAll(t, b, topics, partitions, 1)
	b.Stop(t)
	b.Up(t)
	readFromAll(t, b, topics, partitions, 2)

	if log := b.Log(); strings.Contains(log, "too many open files") || strings.Contains(log, "ERROR") {
		t.Error("the broker logged an error")
	}
}

func valueAt(topic string, partition int32, offset int64) string {
	return fmt.Sprintf("%s-%d@%d", topic, partition, offset)
}

// writeToAll writes the record at offset to every partition.
func writeToAll(t *testing.T, b *harness.Broker, topics []string, partitions int32, offset int64) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	client := b.Client(t, kgo.ManualFlushing(), kgo.MaxBufferedRecords(len(topics)*int(partitions)),
		kgo.RecordRetries(0), kgo.ProducerBatchCompression(kgo.NoCompression()))
	defer client.Close()
	var first kgo.FirstErrPromise
	for _, topic := range topics {
		for p := range partitions {
			record := &kgo.Record{Topic: topic, Partition: p, Value: []byte(valueAt(topic, p, offset))}
			client.Produce(ctx, record, first.Promise())
		}
	}
	if err := client.Flush(ctx); err != nil {
		t.Fatal(err)
	}
	if err := first.Err(); err != nil {
		t.Fatal(err)
	}
}

// readFromAll reads the records below end from every partition.
func readFromAll(t *testing.T, b *harness.Broker, topics []string, partitions int32, end int) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	client := b.Client(t, kgo.ConsumeTopics(topics...), kgo.KeepRetryableFetchErrors())
	defer client.Close()
	for left := len(topics) * int(partitions) * end; left > 0; {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			t.Fatalf("with %d records left: %v", left, err)
		}
		fetches.EachRecord(func(r *kgo.Record) {
			if want := valueAt(r.Topic, r.Partition, r.Offset); string(r.Value) != want {
				t.Fatalf("read %q, want %q", r.Value, want)
			}
			left--
		})
	}
}
