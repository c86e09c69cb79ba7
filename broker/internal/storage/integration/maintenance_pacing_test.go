package integration_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"gregor/broker"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/storage/maintenance"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/internal/config"
	"gregor/log"
)

func TestSeriesOfChangesDoesNotKeepRetentionBusy(t *testing.T) {
	t.Parallel()
	topics := make([]string, 100)
	for i := range topics {
		topics[i] = fmt.Sprint("t", i)
	}
	b := brokertest.New(t, broker.Config{}, t.TempDir(), "gregor.apply.topics", strings.Join(topics, ","),
		"log.initial.task.delay.ms", "0")
	visits := make(chan time.Time, 40)
	brokertest.Replace(b, func(m *maintenance.Manager) *maintenance.Manager {
		m.AddKeeper(func(p *replica.Partition, _ *config.Topic, r log.Retention) log.Retention {
			if p.Topic.Name == "t0" {
				select {
				case visits <- time.Now():
					m.ConfigChanged()
				default:
				}
			}
			return r
		})
		return m
	})
	b.MustStart()
	first := <-visits
	for range 38 {
		<-visits
	}
	// A check visits a log up to four times, and is followed by a rest of 20 ms.
	if took := (<-visits).Sub(first); took < 150*time.Millisecond {
		t.Errorf("retention has visited a log 40 times in %v", took)
	}
}
