package disk

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/compat/harness"
	"gregor/compat/internal/long"
	"gregor/compat/internal/volume"
	"gregor/internal/testkit/seedtest"
)

// TestPowerCutsWithWritesInFlight cuts the power while several producers keep frames of the commit log in flight, of
// which the disk keeps any.
func TestPowerCutsWithWritesInFlight(t *testing.T) {
	if harness.Foreign(t, "a power cut: Apache Kafka acknowledges before it syncs") {
		return
	}
	cuts := 2
	if long.Enabled() {
		cuts = 25
	}
	for name, format := range map[string]volume.Format{"xfs": volume.FormatXFS, "ext4": volume.FormatExt4} {
		t.Run(name, func(t *testing.T) {
			disk := volume.NewSlow(t, format, 1024)
			b := harness.Start(t, harness.Config{Dir: filepath.Join(disk.Dir, "data")})
			random := seedtest.Rand(t)
			for cut := range cuts {
				topic := fmt.Sprint("load", cut)
				b.Create(t, loadPartitions, nil, topic)
				acked := produceUntilCut(t, b, topic, random, func() { disk.Fail(t) })
				b.Kill(t)
				disk.Remount(t)
				b.Up(t)
				requireRecords(t, b, topic, acked)
				health := []string{"health", "--strict", "--wait", "-b", b.Addr()}
				if code, output := harness.RunArgs(t, harness.Binary(t), health, time.Minute); code != 0 {
					t.Fatalf("after cut %d:\n%s", cut, output)
				}
			}
			t.Logf("%d of %d cuts left a hole", strings.Count(b.Log(), "are dropped from the commit log"), cuts)
		})
	}
}

const loadPartitions = 6

type position struct {
	partition int32
	offset    int64
}

// produceUntilCut runs a producer for each partition, calls cut after 100 to 300 acknowledgements, and returns
// the values that were acknowledged.
func produceUntilCut(t *testing.T, b *harness.Broker, topic string, random *rand.Rand, cut func()) map[position][]byte {
	records := 100 + random.IntN(200)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	var mu sync.Mutex
	var producers sync.WaitGroup
	var clients []*kgo.Client
	acked, enough := map[position][]byte{}, make(chan struct{})
	for partition := range int32(loadPartitions) {
		client := b.Client(t, kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0),
			kgo.ProducerBatchCompression(kgo.NoCompression()))
		clients = append(clients, client)
		producers.Go(func() {
			for n := 0; ; n++ {
				value := bytes.Repeat(fmt.Appendf(nil, "%d %5d ", partition, n), 1+random.IntN(7500))
				record := &kgo.Record{Topic: topic, Partition: partition, Value: value}
				if client.ProduceSync(ctx, record).FirstErr() != nil {
					return
				}
				mu.Lock()
				if acked[position{partition, record.Offset}] = value; len(acked) == records {
					close(enough)
				}
				mu.Unlock()
			}
		})
	}
	select {
	case <-enough:
		time.Sleep(time.Duration(random.IntN(10_000)) * time.Microsecond) // or it would always follow a flush
		cut()
	case <-ctx.Done():
		t.Error("too few records were acknowledged")
	}
	cancel()
	for _, client := range clients {
		client.Close()
	}
	producers.Wait()
	return acked
}

func requireRecords(t *testing.T, b *harness.Broker, topic string, acked map[position][]byte) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	client := b.Client(t, kgo.ConsumeTopics(topic))
	defer client.Close()
	for missing := maps.Clone(acked); len(missing) > 0; {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			t.Fatalf("%d acknowledged records are missing: %v", len(missing), err)
		}
		for r := range fetches.RecordsAll() {
			at := position{r.Partition, r.Offset}
			if want, found := missing[at]; found && !bytes.Equal(r.Value, want) {
				t.Fatalf("%v has %.20q, want %.20q", at, r.Value, want)
			}
			delete(missing, at)
		}
	}
}
