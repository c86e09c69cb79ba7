package integration_test

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/broker"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/log/vfs/crashfs"
)

// sorts are all orders of the list of topics.
var sorts = []string{
	"name", "-name", "-partitions", "-replicas", "retention", "health", "-records", "-size", "-traffic", "-last_write",
}

// BenchmarkTopicList lists topics of one partition through HTTP. The logs are in memory, only to make the setup quick.
func BenchmarkTopicList(b *testing.B) {
	for _, topics := range []int{10_000, 100_000} {
		b.Run(fmt.Sprint(topics), func(b *testing.B) {
			url := startWithTopics(b, topics, 1)
			for _, sort := range sorts {
				benchmarkDownload(b, sort, url+topicsAPI+"?sort="+sort)
			}
			benchmarkDownload(b, "search", url+topicsAPI+"?q=77")
			benchmarkDownload(b, "page", url+"/topics?sort=-size")
		})
	}
}

// BenchmarkPartitions looks at one topic with 10,000 partitions.
func BenchmarkPartitions(b *testing.B) {
	url := startWithTopics(b, 1, 10_000)
	benchmarkDownload(b, "list", url+topicsAPI+"/topic-0/partitions?sort=-size")
	benchmarkDownload(b, "page", url+"/topics/topic-0/partitions")
	benchmarkDownload(b, "explain", url+topicsAPI+"/topic-0/explain")
}

func benchmarkDownload(b *testing.B, name, url string) {
	b.Run(name, func(b *testing.B) {
		fastest := time.Hour
		for b.Loop() {
			began := time.Now()
			resp, err := http.Get(url)
			brokertest.Must(b, err)
			n, _ := io.Copy(io.Discard, resp.Body)
			if brokertest.Must(b, resp.Body.Close()); resp.StatusCode != http.StatusOK || n < 5000 {
				b.Fatalf("%s: status %d with %d bytes", url, resp.StatusCode, n)
			}
			fastest = min(fastest, time.Since(began))
		}
		b.ReportMetric(1000*fastest.Seconds(), "ms/fastest")
	})
}

// startWithTopics starts a broker in which every tenth topic has a record.
func startWithTopics(b *testing.B, topics int, partitions int32) (url string) {
	memory := crashfs.New()
	server, err := broker.New(broker.Config{FS: memory, Settings: map[string]string{
		"listeners": "PLAINTEXT://127.0.0.1:0", "gregor.http.listener": "127.0.0.1:0", "log.dirs": logDir(b, memory),
		"log.flush.interval.messages": "1000000000",
	}})
	brokertest.Must(b, err)
	brokertest.Must(b, server.Start(b.Context()))
	b.Cleanup(func() {
		http.DefaultClient.CloseIdleConnections()
		brokertest.Must(b, server.Shutdown(context.Background()))
	})
	client, err := kgo.NewClient(kgo.SeedBrokers(server.Addr()), kgo.RequestTimeoutOverhead(5*time.Minute))
	brokertest.Must(b, err)
	defer client.Close()
	var names []string
	var records []*kgo.Record
	for i := range topics {
		if names = append(names, fmt.Sprint("topic-", i)); i%10 == 0 {
			records = append(records, &kgo.Record{Topic: names[i], Value: make([]byte, i%997)})
		}
	}
	for some := range slices.Chunk(names, 10_000) {
		created, err := kadm.NewClient(client).CreateTopics(b.Context(), partitions, 1, nil, some...)
		brokertest.Must(b, cmp.Or(err, created.Error()))
	}
	brokertest.Must(b, client.ProduceSync(b.Context(), records...).FirstErr())
	return "http://" + server.HTTPAddr()
}
