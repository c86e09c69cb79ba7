package integration_test

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/broker"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/testkit/seedtest"
	"gregor/log/batch"
)

const manySchemas = 100_000

// run runs use with a broker on dir. An empty registry address switches the registry off.
func run(b *testing.B, dir, registry string, use func(*kgo.Client, func(id int))) {
	server, err := broker.New(broker.Config{Settings: map[string]string{
		"log.dirs": dir, "listeners": "PLAINTEXT://127.0.0.1:0", "gregor.registry.listener": registry,
	}})
	brokertest.Must(b, err)
	brokertest.Must(b, server.Start(b.Context()))
	defer server.Shutdown(context.Background())
	client, err := kgo.NewClient(kgo.SeedBrokers(server.Addr()), kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite())
	brokertest.Must(b, err)
	defer client.Close()
	web := &http.Client{Transport: new(http.Transport)}
	defer web.CloseIdleConnections()
	use(client, func(id int) {
		resp, err := web.Get(fmt.Sprintf("http://%s/schemas/ids/%d", server.RegistryAddr(), id))
		if err != nil || resp.StatusCode != 200 {
			b.Fatal(resp, err)
		}
		_, err = io.Copy(io.Discard, resp.Body)
		brokertest.Must(b, err, resp.Body.Close())
	})
}

// newTopic creates a topic, and returns a function that produces a batch to it.
func newTopic(b *testing.B, c *kgo.Client, name string, config map[string]*string) func([]byte) {
	created, err := kadm.NewClient(c).CreateTopic(b.Context(), 1, 1, config, name)
	brokertest.Must(b, err)
	return func(records []byte) {
		req := kafkatest.ProduceRequest(name, 0, 1, records)
		req.Topics[0].TopicID = created.ID
		resp, err := req.RequestWith(b.Context(), c.SeedBrokers()[0])
		if err != nil || resp.Topics[0].Partitions[0].ErrorCode != 0 {
			b.Fatal(err, resp)
		}
	}
}

// withSchemas returns a data directory with n schemas of about 500 bytes, each in a batch of its own, ten a subject.
func withSchemas(b *testing.B, n int) string {
	dir := b.TempDir()
	var fields []string
	for i := range 12 {
		fields = append(fields, fmt.Sprintf(`{"name":"field_%d","type":"string"}`, i))
	}
	run(b, dir, "", func(c *kgo.Client, _ func(int)) {
		send := newTopic(b, c, "_schemas", map[string]*string{"cleanup.policy": new("compact")})
		var w batch.Builder
		for i := range n {
			version := fmt.Sprintf(`"subject":"t%d-value","version":%d`, i/10, i%10+1)
			w.Reset(batch.Options{})
			w.Append(kafkatest.NowMillis(), fmt.Appendf(nil, `{"keytype":"SCHEMA",%s,"magic":1}`, version),
				fmt.Appendf(nil, `{%s,"id":%d,%s,"deleted":false}`, version, i+1, record(fmt.Sprint("R", i), strings.Join(fields, ","))))
			records, _ := w.Finish(nil)
			send(records)
		}
	})
	return dir
}

func BenchmarkManySchemas(b *testing.B) {
	dir := withSchemas(b, manySchemas)
	b.Run("start, first answer and stop", func(b *testing.B) {
		for b.Loop() {
			run(b, dir, "0", func(_ *kgo.Client, get func(int)) { get(manySchemas) })
		}
	})
	b.Run("lookup by id", func(b *testing.B) {
		run(b, dir, "0", func(_ *kgo.Client, get func(int)) {
			get(1)
			random := seedtest.Rand(b)
			var took []time.Duration
			for b.Loop() {
				began := time.Now()
				get(1 + random.IntN(manySchemas))
				took = append(took, time.Since(began))
			}
			slices.Sort(took)
			b.ReportMetric(float64(took[len(took)*99/100].Microseconds()), "p99-µs")
		})
	})
}

// BenchmarkValidation sends batches of 160 records of 100 bytes to two topics in turn, with acks=1 and no sync.
func BenchmarkValidation(b *testing.B) {
	random := seedtest.Rand(b)
	for name, codec := range map[string]batch.Codec{"none": batch.None, "lz4": batch.LZ4} {
		var w batch.Builder
		w.Reset(batch.Options{Codec: codec})
		for range 160 {
			w.Append(kafkatest.NowMillis(), nil, fmt.Appendf(nil, "%s%94d", framed(1), random.Int64()))
		}
		records, _ := w.Finish(nil)
		b.Run(name, func(b *testing.B) {
			run(b, withSchemas(b, 1), "0", func(c *kgo.Client, _ func(int)) {
				never := new("9223372036854775807")
				topics := []func([]byte){
					newTopic(b, c, "plain", map[string]*string{"flush.messages": never}),
					newTopic(b, c, "t0", map[string]*string{"flush.messages": never, validateValues: new("true")}),
				}
				var took [2][]time.Duration
				for b.Loop() {
					for i, send := range topics {
						began := time.Now()
						send(records)
						took[i] = append(took[i], time.Since(began))
					}
				}
				for i, unit := range []string{"plain-median-ns", "validated-median-ns"} {
					slices.Sort(took[i])
					b.ReportMetric(float64(took[i][b.N/2]), unit)
				}
			})
		})
	}
}
