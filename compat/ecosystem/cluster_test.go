package ecosystem

import (
	"context"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/compat/internal/cluster"
)

// startCluster changes only settings that save time. No program needs them.
func startCluster(t *testing.T) cluster.Cluster {
	t.Helper()
	settings := append(quickStreamsGroups(), "offsets.topic.num.partitions=3", "transaction.state.log.num.partitions=3",
		"group.initial.rebalance.delay.ms=0")
	return cluster.Start(t, cluster.Configs(t, 3, settings...))
}

// reader collects the committed records of one topic.
type reader struct {
	topic   string
	client  *kgo.Client
	records []*kgo.Record
}

func newReader(t *testing.T, c cluster.Cluster, topic string, opts ...kgo.Opt) *reader {
	t.Helper()
	opts = append(opts, kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.MetadataMinAge(250*time.Millisecond))
	return &reader{topic: topic, client: c.Client(t, opts...)}
}

// await waits until at least n records have been read since the start, and returns all of them.
func (r *reader) await(t *testing.T, n int) []*kgo.Record {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	for len(r.records) < n {
		fetches := r.client.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			t.Fatalf("%s: read %d of %d records: %v", r.topic, len(r.records), n, err)
		}
		r.records = append(r.records, fetches.Records()...)
	}
	return r.records
}
