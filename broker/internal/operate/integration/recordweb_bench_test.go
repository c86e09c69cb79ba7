package integration_test

import (
	"context"
	"crypto/rand"
	"io"
	"net/http"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/broker"
	"gregor/broker/internal/testkit/brokertest"
)

// BenchmarkTailCost produces as fast as one client can, in pairs of rounds with and without an open tail, and reports
// the medians. The producer and the tail's reader share the process with the broker. Run it with -benchtime=10x.
func BenchmarkTailCost(b *testing.B) {
	for _, load := range []struct {
		name  string
		size  int
		codec kgo.CompressionCodec
	}{
		{"100B", 100, kgo.NoCompression()},
		{"1KiB", 1024, kgo.NoCompression()},
		{"1KiB-zstd", 1024, kgo.ZstdCompression()},
	} {
		b.Run(load.name, func(b *testing.B) {
			server, err := broker.New(broker.Config{Settings: map[string]string{
				"listeners": "PLAINTEXT://127.0.0.1:0", "gregor.http.listener": "127.0.0.1:0", "log.dirs": b.TempDir(),
				"log.segment.delete.delay.ms": "0",
			}})
			brokertest.Must(b, err)
			brokertest.Must(b, server.Start(b.Context()))
			defer func() { brokertest.Must(b, server.Shutdown(context.Background())) }()
			defer http.DefaultClient.CloseIdleConnections()

			value := make([]byte, load.size)
			copy(value, rand.Text())
			var without, with, cost []float64
			for b.Loop() {
				tailFirst := len(cost)%2 == 1 // so that a drift favours neither
				first := produceRate(b, server, value, load.codec, tailFirst)
				second := produceRate(b, server, value, load.codec, !tailFirst)
				if tailFirst {
					first, second = second, first
				}
				without, with, cost = append(without, first), append(with, second), append(cost, 100*(1-second/first))
			}
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(median(without), "records/s-without")
			b.ReportMetric(median(with), "records/s-with")
			b.ReportMetric(median(cost), "%cost")
		})
	}
}

// produceRate writes to a new topic for two seconds, and returns the records per second.
func produceRate(b *testing.B, server *broker.Broker, value []byte, codec kgo.CompressionCodec, tail bool) float64 {
	name := rand.Text()
	client, err := kgo.NewClient(kgo.SeedBrokers(server.Addr()), kgo.DefaultProduceTopic(name),
		kgo.ProducerBatchCompression(codec), kgo.MaxBufferedRecords(50_000))
	brokertest.Must(b, err)
	defer client.Close()
	admin := kadm.NewClient(client)
	_, err = admin.CreateTopic(b.Context(), 4, 1, nil, name)
	brokertest.Must(b, err)
	defer admin.DeleteTopic(b.Context(), name)
	brokertest.Must(b, client.ProduceSync(b.Context(), &kgo.Record{}).FirstErr())
	if tail {
		defer openTail(b, "http://"+server.HTTPAddr()+"/api/v1/topics/"+name+"/tail")()
	}

	var written atomic.Int64
	count := func(_ *kgo.Record, err error) {
		if err == nil {
			written.Add(1)
		}
	}
	began := time.Now()
	for time.Since(began) < 2*time.Second {
		for range 1000 {
			client.Produce(context.Background(), &kgo.Record{Value: value}, count)
		}
	}
	brokertest.Must(b, client.Flush(b.Context()))
	return float64(written.Load()) / time.Since(began).Seconds()
}

// openTail reads a tail until stop is called.
func openTail(b *testing.B, url string) (stop func()) {
	resp, err := http.Get(url)
	brokertest.Must(b, err)
	received := make(chan int64)
	go func() {
		n, _ := io.Copy(io.Discard, resp.Body) // fails when the body is closed
		received <- n
	}()
	return func() {
		resp.Body.Close()
		if n := <-received; n < 1000 {
			b.Errorf("the tail had status %d and only %d bytes", resp.StatusCode, n)
		}
	}
}

func median(values []float64) float64 {
	slices.Sort(values)
	return (values[len(values)/2] + values[(len(values)-1)/2]) / 2
}
