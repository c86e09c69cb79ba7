package integration_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/core/health"
	"gregor/broker/internal/operate/inspect/brokerview"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/broker/internal/testkit/webtest"
	"gregor/internal/problem"
	"gregor/internal/problem/problemtest"
	"gregor/internal/testkit/waittest"
	"gregor/log/vfs"
)

// raise adds a check whose result the test sets.
func raise(b *brokertest.Broker) *health.Latest {
	raised := new(health.Latest)
	brokertest.Part[*health.Checks](b).Add(raised.Problems)
	return raised
}

// The tests of gregor health and gregor cluster status go on from the answer that is checked here.
func TestEachKindIsOnEverySurfaceOnce(t *testing.T) {
	t.Parallel()
	disk := &shrinkingFS{FS: vfs.OS()}
	disk.free.Store(800 << 30)
	b := startOverview(t, broker.Config{FS: disk}, webtest.Settings(listenerKey, anyPort)...)
	console, client, raised := webtest.For(b), b.Dial(), raise(b)
	if got := sampledKinds(b); got != "" || strings.Contains(b.Scrape(), "gregor_problem{") {
		t.Errorf("a sound broker has %s", got)
	}
	for _, p := range problemtest.OneOfEach(t) {
		raised.Set([]problem.Problem{p, p})
		ready := get(t, b.MetricsAddr(), "/health/ready")
		for surface, text := range map[string]string{
			"commands": fmt.Sprint(clusterProblems(client, problem.Scope{All: true})),
			"route":    ready, "console": console.Get("/").Body, "API": console.Get("/api/v1/stats").Body,
		} {
			if strings.Count(text, p.Cause) != 1 || strings.Count(text, p.Fix) != 1 {
				t.Errorf("%s is not once in the %s: %s", p.Kind.Name, surface, text)
			}
		}
		series := fmt.Sprintf("gregor_problem{kind=%q,impact=%q} 1\n", p.Kind.Name, p.Kind.Impact)
		if !strings.Contains(b.Scrape(), series) {
			t.Errorf("the metrics lack %s", series)
		}
		if !strings.HasPrefix(ready, "200") {
			t.Errorf("%s fails the probe", p.Kind.Name)
		}
		replicated := get(t, b.MetricsAddr(), replicatedPath)
		if !strings.HasPrefix(replicated, "200") || strings.Contains(replicated, p.Cause) != p.Kind.Strict {
			t.Errorf("with %s, a rollout is told %s", p.Kind.Name, replicated)
		}
	}
}

func TestRollingRestartPagesNobody(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := brokertest.StartCluster(t, 3, "controlled.shutdown.enable", "true")
		c.CreateTopic("orders", []int32{0, 1, 2}, "min.insync.replicas", "2")
		// The alert waits for longer than an election takes.
		settles := func(allowed ...string) {
			t.Helper()
			for _, b := range c.Running() {
				waittest.For(t, func() bool { return slices.Contains(allowed, sampledKinds(b)) })
			}
		}
		for id := range int32(3) {
			c.Brokers[id].Stop()
			settles("unregistered_broker", "unregistered_broker under_replicated_partitions")
			c.Start(id)
			c.WaitForISR("orders", 0, 0, 1, 2)
			settles("")
		}
	})
}

func TestTopicFromASmallerClusterHasTooFewCopies(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := brokertest.NewCluster(t, 2, "default.replication.factor", "3").OnZooKeeper()
		b := c.StartWith(0, broker.Config{})
		c.CreateTopic("orders", []int32{0})
		waittest.For(t, func() bool { return sampledKinds(b) == "" })

		c.Start(1)
		client := b.Dial()
		waittest.For(t, func() bool {
			return strings.Contains(fmt.Sprint(clusterProblems(client, problem.Scope{All: true})),
				"orders-0; unless that is intended, add more with gregor topic replicas 2")
		})
		move := kmsg.NewPtrAlterPartitionAssignmentsRequest()
		move.Topics = []kmsg.AlterPartitionAssignmentsRequestTopic{
			{Topic: "orders", Partitions: []kmsg.AlterPartitionAssignmentsRequestTopicPartition{{Replicas: []int32{0, 1}}}},
		}
		kafkatest.Do[*kmsg.AlterPartitionAssignmentsResponse](client, 0, move)
		waittest.For(t, func() bool { return sampledKinds(b) == "" })
	})
}

// BenchmarkProblems measures the list, which each probe reads, and the sample, which runs once a minute.
func BenchmarkProblems(b *testing.B) {
	var reporter *brokerview.Reporter
	server, err := broker.New(broker.Config{
		Settings: map[string]string{"log.dirs": b.TempDir(), "listeners": "PLAINTEXT://" + anyPort},
		TestHook: func(part any) {
			if r, ok := part.(**brokerview.Reporter); ok {
				reporter = *r
			}
		},
	})
	brokertest.Must(b, err)
	brokertest.Must(b, server.Start(b.Context()))
	defer server.Shutdown(b.Context())
	client := brokertest.NewClient(b, kgo.SeedBrokers(server.Addr()))
	for n := range 60 {
		_, err := kadm.NewClient(client).CreateTopic(b.Context(), 500, 1, nil, fmt.Sprint("t", n))
		brokertest.Must(b, err)
	}
	b.Run("list", func(b *testing.B) {
		for b.Loop() {
			reporter.Problems()
		}
	})
	b.Run("sample", func(b *testing.B) {
		for b.Loop() {
			brokertest.Must(b, reporter.Sample(b.Context()))
		}
	})
}
