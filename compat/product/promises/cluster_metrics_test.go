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
	"gregor/compat/internal/cluster"
	"gregor/compat/internal/poll"
)

// TestClusterMetrics covers the metrics of replication, the quorum and consumer lag with their labels. Those that need
// some other feature or a failure are covered by their names in the source.
func TestClusterMetrics(t *testing.T) {
	configs := cluster.Configs(t, 3, "offsets.topic.num.partitions=1")
	scraped := []string{harness.FreeAddr(t), harness.FreeAddr(t), harness.FreeAddr(t)}
	for i := range configs {
		configs[i].Set = append(configs[i].Set, "gregor.metrics.listener="+scraped[i])
	}
	nodes := cluster.Start(t, configs)
	nodes.CreateTopic(t, "orders", 1, nil)
	c := connect(t, nodes[0])
	producer := nodes.Client(t)
	check(t, producer.ProduceSync(t.Context(), &kgo.Record{Topic: "orders"}).FirstErr())

	metrics := metricsInSource(t)
	wanted := regexp.MustCompile(`^gregor_(replica|quorum|group|cluster)_`)
	poll.True(t, "the lag of a group, a replica and a member of the quorum", func() bool {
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
	metrics.requireBaseline(t, "cluster-metrics.txt")
}

func metricsInSource(t *testing.T) names {
	files, err := filepath.Glob(filepath.Join(sourceDir(), "broker/internal/operate/monitoring/*.go"))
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
