package integration_test

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kversion"

	"gregor/broker"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
)

// startBroker starts a broker with a topic "a" of one partition.
func startBroker(b *testing.B, metrics bool, flushMessages string) (*broker.Broker, *kgo.Client) {
	settings := map[string]string{"log.dirs": b.TempDir(), "listeners": "PLAINTEXT://" + anyPort}
	if metrics {
		settings[listenerKey] = anyPort
	}
	logger := slog.New(slog.NewTextHandler(b.Output(), &slog.HandlerOptions{Level: slog.LevelError}))
	server, err := broker.New(broker.Config{Settings: settings, Logger: logger})
	brokertest.Must(b, err)
	brokertest.Must(b, server.Start(b.Context()))
	b.Cleanup(func() { brokertest.Must(b, server.Shutdown(context.Background())) })
	client, err := kgo.NewClient(kgo.SeedBrokers(server.Addr()), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerLinger(0), kgo.MaxVersions(kversion.V3_0_0()), kgo.RequestTimeoutOverhead(5*time.Minute))
	brokertest.Must(b, err)
	b.Cleanup(client.Close)
	config := map[string]*string{"flush.messages": &flushMessages}
	_, err = kadm.NewClient(client).CreateTopic(b.Context(), 1, 1, config, "a")
	brokertest.Must(b, err)
	return server, client
}

// BenchmarkOverhead produces and fetches one small record at a time. It alternates between a broker without and one
// with metrics, so that noise affects both alike, and compares the median times.
func BenchmarkOverhead(b *testing.B) {
	const noSyncs = "1000000000" // syncs would hide the cost of metrics
	_, off := startBroker(b, false, noSyncs)
	_, on := startBroker(b, true, noSyncs)
	var took [2][]time.Duration
	for b.Loop() {
		for i, client := range []*kgo.Client{off, on} {
			began := time.Now()
			r := &kgo.Record{Topic: "a", Value: make([]byte, 100)}
			brokertest.Must(b, client.ProduceSync(b.Context(), r).FirstErr())
			_, err := client.SeedBrokers()[0].Request(b.Context(), kafkatest.FetchRequest("a", 0, r.Offset, 0))
			brokertest.Must(b, err)
			took[i] = append(took[i], time.Since(began))
		}
	}
	median := func(d []time.Duration) float64 { return slices.Sorted(slices.Values(d))[len(d)/2].Seconds() }
	b.ReportMetric(100*(median(took[1])/median(took[0])-1), "%overhead")
}

// BenchmarkScrape scrapes a broker with a group that lags on every partition.
func BenchmarkScrape(b *testing.B) {
	for _, partitions := range []int32{1000, 10_000} {
		b.Run(fmt.Sprint(partitions), func(b *testing.B) {
			server, client := startBroker(b, true, "1")
			// Small steps, because a new partition needs a second file descriptor until its first sync.
			for n := int32(0); n < partitions; n += 1000 {
				addLaggingTopic(b, client, fmt.Sprint("t", n), 1000)
			}
			began := time.Now()
			get(b, server.MetricsAddr(), "/metrics") // reads a batch header of every partition
			first := time.Since(began)
			for b.Loop() {
				if n := strings.Count(get(b, server.MetricsAddr(), "/metrics"), "gregor_group_lag{"); n != int(partitions) {
					b.Fatalf("%d lags", n)
				}
			}
			b.ReportMetric(float64(first.Milliseconds()), "ms/first")
		})
	}
}

// addLaggingTopic creates a topic with a record in each partition that group "g" has not read.
func addLaggingTopic(b *testing.B, client *kgo.Client, topic string, partitions int32) {
	admin := kadm.NewClient(client)
	_, err := admin.CreateTopic(b.Context(), partitions, 1, nil, topic)
	brokertest.Must(b, err)
	var records []*kgo.Record
	var offsets kadm.Offsets
	for p := range partitions {
		records = append(records, &kgo.Record{Topic: topic, Partition: p})
		offsets.AddOffset(topic, p, 0, -1)
	}
	brokertest.Must(b, client.ProduceSync(b.Context(), records...).FirstErr())
	brokertest.Must(b, admin.CommitAllOffsets(b.Context(), "g", offsets))
}
