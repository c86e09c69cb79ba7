package monitoring_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kversion"

	"gregor/broker"
	"gregor/broker/internal/kafkatest"
)

// startLoaded starts a broker whose topic "a" has a record in each partition. It does not wait for syncs, which would
// hide the cost of metrics.
func startLoaded(b *testing.B, partitions int32, metrics bool) (*broker.Broker, *kgo.Client) {
	settings := map[string]string{"log.dirs": b.TempDir(), "listeners": "PLAINTEXT://" + anyPort}
	if metrics {
		settings[listenerKey] = anyPort
	}
	server, err := broker.New(broker.Config{Settings: settings})
	must(b, err)
	must(b, server.Start(b.Context()))
	b.Cleanup(func() { must(b, server.Shutdown(context.Background())) })
	client, err := kgo.NewClient(kgo.SeedBrokers(server.Addr()), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerLinger(0), kgo.MaxVersions(kversion.V3_0_0()), kgo.RequestTimeoutOverhead(5*time.Minute))
	must(b, err)
	b.Cleanup(client.Close)
	config := map[string]*string{"flush.messages": new("1000000000")}
	_, err = kadm.NewClient(client).CreateTopic(b.Context(), partitions, 1, config, "a")
	must(b, err)
	var records []*kgo.Record
	for p := range partitions {
		records = append(records, &kgo.Record{Topic: "a", Partition: p})
	}
	must(b, client.ProduceSync(b.Context(), records...).FirstErr())
	return server, client
}

func must(b *testing.B, err error) {
	if err != nil {
		b.Helper()
		b.Fatal(err)
	}
}

// BenchmarkOverhead produces and fetches one small record at a time. It alternates between a broker without and one
// with metrics, so that noise affects both alike.
func BenchmarkOverhead(b *testing.B) {
	_, off := startLoaded(b, 1, false)
	_, on := startLoaded(b, 1, true)
	var took [2]time.Duration
	for b.Loop() {
		for i, client := range []*kgo.Client{off, on} {
			began := time.Now()
			r := &kgo.Record{Topic: "a", Value: make([]byte, 100)}
			must(b, client.ProduceSync(b.Context(), r).FirstErr())
			_, err := client.SeedBrokers()[0].Request(b.Context(), kafkatest.FetchRequest("a", 0, r.Offset, 0))
			must(b, err)
			took[i] += time.Since(began)
		}
	}
	b.ReportMetric(100*(took[1].Seconds()/took[0].Seconds()-1), "%overhead")
}

// BenchmarkScrape scrapes a broker with a group that lags on every partition.
func BenchmarkScrape(b *testing.B) {
	for _, partitions := range []int32{1000, 10_000} {
		b.Run(fmt.Sprint(partitions), func(b *testing.B) {
			server, client := startLoaded(b, partitions, true)
			var offsets kadm.Offsets
			for p := range partitions {
				offsets.AddOffset("a", p, 0, -1)
			}
			must(b, kadm.NewClient(client).CommitAllOffsets(b.Context(), "g", offsets))
			began := time.Now()
			get(server.MetricsAddr(), "/metrics") // reads a batch header of every partition
			first := time.Since(began)
			for b.Loop() {
				if n := strings.Count(get(server.MetricsAddr(), "/metrics"), "gregor_group_lag{"); n != int(partitions) {
					b.Fatalf("%d lags", n)
				}
			}
			b.ReportMetric(float64(first.Milliseconds()), "ms/first")
		})
	}
}
