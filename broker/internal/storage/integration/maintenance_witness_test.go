package integration_test

import (
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"gregor/broker"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/storage/maintenance"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/internal/config"
	"gregor/internal/testkit/waittest"
	"gregor/log"
)

// The archive may finish a segment at any time, also just after the forecast by which unread records are counted.
func TestRecordsReleasedDuringACheckAreCountedAsUnread(t *testing.T) {
	const retention = 2 * time.Hour
	var clock calendar
	clock.set(3)
	b := brokertest.New(t, broker.Config{Now: clock.now}, t.TempDir(),
		"offsets.topic.num.partitions", "1", "gregor.metrics.listener", "127.0.0.1:0")
	var archiving atomic.Bool
	var archived atomic.Int64
	brokertest.Replace(b, func(m *maintenance.Manager) *maintenance.Manager {
		m.AddKeeper(func(_ *replica.Partition, _ *config.Topic, r log.Retention) log.Retention {
			kept := r.Keeping(archived.Load(), "not archived")
			if isForecast := r.Ms > 0 && r.Ms < retention.Milliseconds(); isForecast && archiving.Load() {
				archived.Store(2)
			}
			return kept
		})
		return m
	})
	c := b.MustStart().Dial()
	c.CreateTopic("a", 1, "segment.bytes", "100", "retention.ms", millis(retention))
	writeAt(c, "a", 0, 0.5, 3)
	c.FindCoordinator("g")
	waittest.For(t, func() bool { return c.CommitOffset("g", "a", 0) == 0 })

	archiving.Store(true)
	manager(b).Retain(t.Context())
	wantStart(b, "a", 2)
	const want = `gregor_group_lost_records_total{group="g",topic="a",reason="deleted"} 2`
	if !strings.Contains(b.Scrape(), want) {
		t.Errorf("the metrics lack %s", want)
	}
}
