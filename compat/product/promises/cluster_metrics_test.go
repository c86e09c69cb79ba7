package promises

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/compat/harness"
)

// TestClusterMetrics covers the metrics of replication, the quorum and consumer lag with their labels. Those that need
// some other feature or a failure are covered by their names in the source.
func TestClusterMetrics(t *testing.T) {
	addrs := []string{harness.FreeAddr(t), harness.FreeAddr(t), harness.FreeAddr(t)}
	var nodes []*harness.Broker
	var scraped []string
	for _, addr := range addrs {
		scraped = append(scraped, harness.FreeAddr(t))
		nodes = append(nodes, harness.Launch(t, harness.Config{Listen: addr, Flags: []string{"--cluster", strings.Join(addrs, ",")},
			Set: []string{"gregor.metrics.listener=" + scraped[len(scraped)-1], "offsets.topic.num.partitions=1"}}))
	}
	for _, node := range nodes {
		defer node.Kill(t) // a clean stop of the last nodes would wait for a majority
		node.AwaitReady(t)
	}
	c := connect(t, nodes[0])
	await(t, "a topic on three nodes", func() bool {
		_, err := c.admin.CreateTopic(t.Context(), 1, 3, nil, "orders")
		return err == nil
	})
	producer := nodes[0].Client(t, kgo.UnknownTopicRetries(-1))
	check(t, producer.ProduceSync(t.Context(), &kgo.Record{Topic: "orders"}).FirstErr())

	metrics := metricsInSource(t)
	wanted := regexp.MustCompile(`^gregor_(replica|quorum|group|cluster)_`)
	await(t, "the lag of a group, a replica and a member of the quorum", func() bool {
		var offsets kadm.Offsets
		offsets.Add(kadm.Offset{Topic: "orders"})
		if c.admin.CommitAllOffsets(t.Context(), "billing", offsets) != nil {
			return false
		}
		for _, addr := range scraped {
			_, scrape := get(t, "http://"+addr+"/metrics")
			for name, labels := range metricNames(scrape) {
				if wanted.MatchString(name) {
					metrics.add(name, labels...)
				}
			}
		}
		return !slices.ContainsFunc([]string{"group_lag_seconds", "replica_lag_seconds", "quorum_member_lag"},
			func(name string) bool { return len(metrics["gregor_"+name]) == 0 })
	})
	metrics.requireBaseline(t, "cluster-metrics.txt", secondRelease, thirdRelease)
}

func metricsInSource(t *testing.T) names {
	dir := "broker/internal/operate/monitoring"
	if recordedRelease() == secondRelease {
		dir = "broker/internal/monitoring" // where that release has it
	}
	files, err := filepath.Glob(filepath.Join(sourceDir(), dir, "*.go"))
	check(t, err)
	literal := regexp.MustCompile(`"(gregor_\w+[^_\W])"`)
	metrics := names{}
	for _, file := range files {
		if strings.HasSuffix(file, "_test.go") {
			continue
		}
		source, err := os.ReadFile(file)
		check(t, err)
		for _, m := range literal.FindAllStringSubmatch(string(source), -1) {
			metrics.add(m[1])
		}
	}
	return metrics
}
