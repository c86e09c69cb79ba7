package integration_test

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/broker"
	"gregor/broker/internal/testkit/brokertest"
)

const (
	benchTopics     = 10
	benchPartitions = 4
	benchRecords    = 10_000 // in each partition
)

// BenchmarkGroupList lists groups through HTTP. Each group is behind in all four partitions of its topic, and no two groups
// have the same offset. "ms/first" is the first request. That of "by-lag" is the first of the console, so it may
// have no sample to sort by.
func BenchmarkGroupList(b *testing.B) {
	for _, groups := range []int{10_000, 100_000} {
		b.Run(fmt.Sprint(groups), func(b *testing.B) {
			url := startWithGroups(b, groups)
			for _, request := range []struct{ name, path string }{
				{"by-lag", "/api/v1/groups?sort=-lag"},
				{"by-name", "/api/v1/groups"},
				{"of-topic", "/api/v1/groups?topic=t3"},
				{"by-verdict", "/api/v1/groups?verdict=healthy"},
				{"page-by-lag", "/groups?sort=-lag"},
			} {
				b.Run(request.name, func(b *testing.B) {
					began := time.Now()
					downloadGroups(b, url+request.path)
					first := time.Since(began)
					for b.Loop() {
						downloadGroups(b, url+request.path)
					}
					b.ReportMetric(1000*first.Seconds(), "ms/first")
				})
			}
		})
	}
}

func downloadGroups(b *testing.B, url string) {
	resp, err := http.Get(url)
	brokertest.Must(b, err)
	defer resp.Body.Close()
	if n, _ := io.Copy(io.Discard, resp.Body); resp.StatusCode != http.StatusOK || n < 10_000 {
		b.Fatalf("%s: status %d with %d bytes", url, resp.StatusCode, n)
	}
}

func startWithGroups(b *testing.B, groups int) (url string) {
	server, err := broker.New(broker.Config{Settings: map[string]string{
		"listeners": "PLAINTEXT://127.0.0.1:0", "gregor.http.listener": "127.0.0.1:0", "log.dirs": b.TempDir(),
		"log.flush.interval.messages": "1000000000",
	}})
	brokertest.Must(b, err)
	brokertest.Must(b, server.Start(b.Context()))
	b.Cleanup(func() {
		http.DefaultClient.CloseIdleConnections()
		brokertest.Must(b, server.Shutdown(context.Background()))
	})
	client, err := kgo.NewClient(kgo.SeedBrokers(server.Addr()), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerBatchMaxBytes(1024), kgo.ProducerBatchCompression(kgo.NoCompression()))
	brokertest.Must(b, err)
	defer client.Close()
	admin := kadm.NewClient(client)
	for t := range benchTopics {
		topic := fmt.Sprint("t", t)
		_, err := admin.CreateTopic(b.Context(), benchPartitions, 1, nil, topic)
		brokertest.Must(b, err)
		records := make([]*kgo.Record, benchPartitions*benchRecords)
		for i := range records {
			records[i] = &kgo.Record{Topic: topic, Partition: int32(i % benchPartitions), Value: []byte("value")}
		}
		brokertest.Must(b, client.ProduceSync(b.Context(), records...).FirstErr())
	}
	const committers = 100
	var committing sync.WaitGroup
	for first := range committers {
		committing.Go(func() {
			for g := first; g < groups && !b.Failed(); g += committers {
				var offsets kadm.Offsets
				for p := range int32(benchPartitions) {
					offsets.AddOffset(fmt.Sprint("t", g%benchTopics), p, int64(g/benchTopics*7919%benchRecords), -1)
				}
				if err := admin.CommitAllOffsets(b.Context(), fmt.Sprint("group-", g), offsets); err != nil {
					b.Error(err)
				}
			}
		})
	}
	committing.Wait()
	return "http://" + server.HTTPAddr()
}
