package command_test

import (
	"context"
	"crypto/rand"
	"flag"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/cmd/gregor/internal/clitest"
	"gregor/cmd/gregor/internal/clitest/embedtest"
	"gregor/cmd/gregor/internal/command/find"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/internal/testkit/waittest"
)

var findRecords = flag.Int("records", 1_000_000, "records in the benchmarks")

const (
	benchPartitions = 4
	childVariable   = "FIND_TEST_CHILD"
)

// TestMain lets the benchmark run the command as a process of its own.
func TestMain(m *testing.M) {
	if os.Getenv(childVariable) == "" {
		os.Exit(m.Run())
	}
	c := find.Command(terminal.NewStreams(os.Stdin, os.Stdout, os.Stderr))
	if c.SetArgs(os.Args[1:]); c.Execute() != nil {
		os.Exit(1)
	}
}

// BenchmarkFind looks for one key among records of 100 bytes that are in the page cache: with kcat and grep, by a
// scan, and with the index. Each search is a new process and a new connection. "index-call" leaves the start of the
// process out. Run it with -benchtime=1x.
func BenchmarkFind(b *testing.B) {
	if _, err := exec.LookPath("kcat"); err != nil {
		b.Skip("kcat is not installed")
	}
	server := embedtest.StartBroker(b, "gregor.metrics.listener=127.0.0.1:0")
	server.CreateTopic("t", benchPartitions)
	findProduce(b, server, "t", func(n int) bool { return n < *findRecords })
	key := string(benchKey(*findRecords / 2))
	args := []string{"t", "--key", key, "-K", " "}
	timed := func(runs int, run func() string) float64 {
		var seconds []float64
		for range runs {
			began := time.Now()
			if out := run(); !strings.HasPrefix(out, key+" ") || strings.Count(out, "\n") != 1 {
				b.Fatalf("got %q", out)
			}
			seconds = append(seconds, time.Since(began).Seconds())
		}
		return median(seconds)
	}
	process := func(name string, args ...string) func() string {
		return func() string {
			c := exec.CommandContext(b.Context(), name, args...)
			c.Env, c.Stderr = append(os.Environ(), childVariable+"=1"), os.Stderr
			out, err := c.Output()
			clitest.Check(b, err)
			return string(out)
		}
	}
	search := process(os.Args[0], append(args, "-b", server.Addr())...)

	kcat := timed(1, process("sh", "-c", `kcat -C -b "$0" -t t -e -q -K ' ' | grep -F "$1 "`, server.Addr(), key))
	scan := timed(5, search)
	began := time.Now()
	_, err := server.Admin.AlterTopicConfigs(b.Context(),
		[]kadm.AlterConfig{{Name: "gregor.key.index", Value: new("true")}}, "t")
	clitest.Check(b, err)
	awaitIndex(b, server)
	b.ReportMetric(time.Since(began).Seconds(), "s-build")
	index := timed(21, search)
	call := timed(21, func() string { return server.Command(find.Command).Output(args...) })

	b.ReportMetric(0, "ns/op")
	b.ReportMetric(1000*kcat, "ms-kcat")
	for name, seconds := range map[string]float64{"scan": scan, "index": index, "index-call": call} {
		b.ReportMetric(1000*seconds, "ms-"+name)
		b.ReportMetric(kcat/seconds, "x-"+name)
	}
}

// BenchmarkProduceCost produces as fast as one client in the broker's process can, in pairs of rounds with and without
// the index. A round is long enough for the indexer to be at work for most of it. Run it with -benchtime=1x.
func BenchmarkProduceCost(b *testing.B) {
	const round = 3 * time.Second
	server := embedtest.StartBroker(b, "log.segment.delete.delay.ms=0")
	rate := func(indexed bool) float64 {
		name := rand.Text()
		_, err := server.Admin.CreateTopic(b.Context(), benchPartitions, 1, nil, name)
		clitest.Check(b, err)
		defer server.Admin.DeleteTopic(b.Context(), name)
		findProduce(b, server, name, func(n int) bool { return n < 100_000 }) // so that the indexer begins at once
		_, err = server.Admin.AlterTopicConfigs(b.Context(),
			[]kadm.AlterConfig{{Name: "gregor.key.index", Value: new(strconv.FormatBool(indexed))}}, name)
		clitest.Check(b, err)
		began := time.Now()
		n := findProduce(b, server, name, func(n int) bool { return n%1000 != 0 || time.Since(began) < round })
		return float64(n) / time.Since(began).Seconds()
	}
	var without, with, cost []float64
	for pair := range min(max(*findRecords/1_000_000, 1), 7) {
		indexedFirst := pair%2 == 1 // so that a drift favors neither
		first, second := rate(indexedFirst), rate(!indexedFirst)
		if indexedFirst {
			first, second = second, first
		}
		without, with, cost = append(without, first), append(with, second), append(cost, 100*(1-second/first))
	}
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(median(without), "records/s-without")
	b.ReportMetric(median(with), "records/s-with")
	b.ReportMetric(median(cost), "%cost")
	b.ReportMetric(slices.Min(cost), "%cost-min")
	b.ReportMetric(slices.Max(cost), "%cost-max")
}

func benchKey(n int) []byte { return strconv.AppendInt([]byte("order-"), 1e9+int64(n), 10) }

// findProduce writes uncompressed records with distinct keys while more says so, and returns their number.
func findProduce(b *testing.B, server *embedtest.Broker, topic string, more func(n int) bool) (n int) {
	client, err := kgo.NewClient(kgo.SeedBrokers(server.Addr()), kgo.DefaultProduceTopic(topic),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.MaxBufferedRecords(50_000))
	clitest.Check(b, err)
	defer client.Close()
	value := []byte(strings.Repeat(rand.Text(), 4)[:100])
	check := func(_ *kgo.Record, err error) {
		if err != nil {
			b.Error(err)
		}
	}
	for ; more(n); n++ {
		client.Produce(context.Background(), &kgo.Record{Key: benchKey(n), Value: value}, check)
	}
	clitest.Check(b, client.Flush(b.Context()))
	return n
}

// awaitIndex waits until no more is left than the ends of the active segments.
func awaitIndex(b *testing.B, server *embedtest.Broker) {
	defer http.DefaultClient.CloseIdleConnections()
	unindexed := regexp.MustCompile(`gregor_key_index_unindexed_bytes{topic="t"} (\S+)`)
	waittest.For(b, func() bool {
		resp, err := http.Get(fmt.Sprintf("http://%s/metrics", server.MetricsAddr()))
		clitest.Check(b, err)
		page, err := io.ReadAll(resp.Body)
		resp.Body.Close()
		clitest.Check(b, err)
		match := unindexed.FindSubmatch(page)
		if match == nil {
			return false
		}
		bytes, err := strconv.ParseFloat(string(match[1]), 64)
		clitest.Check(b, err)
		return bytes < benchPartitions*512<<10
	})
}

func median(values []float64) float64 {
	slices.Sort(values)
	return (values[len(values)/2] + values[(len(values)-1)/2]) / 2
}
