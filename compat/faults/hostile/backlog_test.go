package hostile

import (
	"bytes"
	"context"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/compat/harness"
	"gregor/compat/internal/poll"
	"gregor/internal/testkit/seedtest"
)

// franz-go puts its whole backlog into one request of up to Kafka's 100 MiB, and repeats that until it is taken.
func TestRequestLargerThanTheMemoryLimit(t *testing.T) {
	const partitions = 90
	b := harness.Start(t, harness.Config{Cgroup: *cgroup, Set: []string{"gregor.memory.limit.bytes=67108864"}})
	ctx, cancel := context.WithTimeout(t.Context(), poll.Limit)
	defer cancel()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	value := make([]byte, 800<<10)
	seedtest.Noise(t).Read(value)
	b.Create(t, partitions, nil, "backlog")
	for _, transactional := range []bool{false, true} {
		options := []kgo.Opt{kgo.ManualFlushing(), kgo.RecordPartitioner(kgo.ManualPartitioner())}
		if transactional {
			options = append(options, kgo.TransactionalID("backlog"))
		}
		producer := b.Client(t, options...)
		if transactional {
			must(producer.BeginTransaction())
		}
		first := kgo.AbortingFirstErrPromise(producer)
		for p := range int32(partitions) {
			producer.Produce(ctx, &kgo.Record{Topic: "backlog", Partition: p, Value: value}, first.Promise())
		}
		must(producer.Flush(ctx))
		must(first.Err())
		if transactional {
			must(producer.EndTransaction(ctx, kgo.TryCommit))
		}
	}
	consumer := b.Client(t, kgo.ConsumeTopics("backlog"), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	for read := 0; read < 2*partitions; {
		fetches := consumer.PollFetches(ctx)
		must(fetches.Err())
		for r := range fetches.RecordsAll() {
			if read++; r.Offset > 1 || !bytes.Equal(r.Value, value) {
				t.Fatalf("offset %d of partition %d is a duplicate, or has changed", r.Offset, r.Partition)
			}
		}
	}
}
