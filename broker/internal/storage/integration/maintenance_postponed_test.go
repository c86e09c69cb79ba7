package integration_test

import (
	"strings"
	"testing"
	"time"

	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/broker/internal/testkit/memstore"
	"gregor/broker/internal/testkit/tieredtest"
	"gregor/internal/meta"
	"gregor/internal/testkit/waittest"
	"gregor/log/batch"
)

// An operator postpones the first check to read records that have expired. What the broker does for other topics
// meanwhile must not bring it forward.
func TestPostponedRetentionStaysPostponed(t *testing.T) {
	for _, c := range []struct {
		name   string
		stored map[string]string // the settings with which the start finds a tiered topic
		after  func(*brokertest.Broker)
	}{
		{name: "segments are copied"},
		{name: "a topic has a schedule", stored: map[string]string{"remote.storage.enable": "true", scheduleKey: atFour}},
		{
			name:   "remote segments are purged",
			stored: map[string]string{"remote.log.delete.on.disable": "true", "remote.storage.enable": "false"},
			after: func(b *brokertest.Broker) {
				waittest.For(b.T, func() bool { return b.Partition("other", 0).Log.StartOffset() > 0 })
			},
		},
		{name: "topics come and go", after: func(b *brokertest.Broker) {
			b.Dial().CreateTopic("new", 1, scheduleKey, atFour)
			b.DeleteTopic("other")
		}},
	} {
		brokertest.Subtest(t, c.name, func(t testing.TB) {
			store, dir := memstore.New(), t.TempDir()
			b := tieredtest.Start(t, dir, store)
			b.Dial().CreateAgedTopic("expired")
			b.Dial().CreateTopic(topic, 1, tieredtest.TopicConfig()...)
			b.Dial().CreateTopic("other", 1, tieredtest.TopicConfig()...)
			tieredtest.Fill(b, "other", 2)
			tieredtest.AwaitLocalStart(b, "other", 10)
			if c.stored != nil {
				b.StoreConfig(meta.TopicConfigPath("other"), c.stored)
			}
			b.Stop()

			b = tieredtest.Start(t, dir, store, "log.retention.ms", "1000", "log.initial.task.delay.ms", "86400000")
			if c.after != nil {
				c.after(b)
			}
			for end := int64(10); end <= 20; end += 10 { // the second copy follows a review that has seen it all
				tieredtest.Fill(b, topic, 1)
				tieredtest.AwaitCopied(b, topic, end)
			}
			brokertest.Settle(t)
			expired := b.Partition("expired", 0).Log
			if start := expired.StartOffset(); start != 0 {
				t.Fatalf("the records below offset %d are deleted", start)
			}
			manager(b).CheckRetention()
			waittest.Until(t, func() error { return waittest.Equal(expired.StartOffset(), 5) })
		})
	}
}

// A node of a cluster learns its topics and settings after it has started.
func TestPostponedRetentionStaysPostponedInACluster(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := brokertest.StartCluster(t, 3, "log.initial.task.delay.ms", "86400000")
		c.CreateTopic("expired", []int32{0, 1, 2}, "segment.bytes", "100", "retention.ms", "1000")
		client := c.WaitForISR("expired", 0, 0, 1, 2).Dial()
		for range 3 {
			old := kafkatest.NewRecord("k", "v", time.Now().Add(-time.Hour).UnixMilli())
			kafkatest.WantCode(t, "produce", client.Produce("expired", 0, kafkatest.Batch(t, batch.None, old)).ErrorCode, nil)
		}
		c.CreateTopic("scheduled", []int32{0, 1, 2}, scheduleKey, atFour)
		for id := range int32(3) {
			c.Brokers[id].Stop()
			c.Start(id)
			c.WaitForISR("expired", 0, 0, 1, 2)
		}
		brokertest.Settle(t)
		for id, b := range c.Brokers {
			if manager(b).RetentionBegun() || b.Partition("expired", 0).Log.StartOffset() != 0 {
				t.Errorf("node %d has applied retention", id)
			}
		}
	})
}

// The archiver begins its work at a change of the broker's settings, and asks for a check after each segment.
func TestArchivingDoesNotBringRetentionForward(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		folder := t.TempDir()
		postponed := []string{"gregor.archive.dir", folder, "log.initial.task.delay.ms", "86400000"}
		b := brokertest.Start(t, t.TempDir(), postponed...)
		b.Dial().CreateAgedTopic("archived", "retention.ms", "1000", "gregor.archive", "true")
		b.MustReload(append(postponed, "log.retention.ms", "864000000")...)
		waittest.Until(t, func() error {
			return waittest.Equal(strings.Join(archived(t, "archived", folder), ""), allValues)
		})
		brokertest.Settle(t)
		if manager(b).RetentionBegun() {
			t.Error("the broker has applied retention")
		}
	})
}

// The default delay of the first check gives way to a disk that rejects producers. One that the operator has set stays.
func TestFullDiskStartsTheFirstCheckUnlessItIsPostponed(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		f := start(t)
		f.Dial().CreateAgedTopic("expired")
		f.Stop()
		f.disk.fill(f.dir, 1000)

		f.start(t, "log.retention.ms", "1000", "log.initial.task.delay.ms", "30000")
		wantRejected(f.Dial(), "expired")
		brokertest.Settle(t)
		if manager(f.Broker).RetentionBegun() {
			t.Fatal("the broker has applied retention")
		}
		f.Stop()

		began := time.Now()
		f.start(t, "log.retention.ms", "1000")
		waittest.Until(t, func() error { return waittest.Equal(f.Partition("expired", 0).Log.StartOffset(), 5) })
		if took := time.Since(began); took >= f.Settings().FirstRetentionCheck {
			t.Errorf("the expired segments are deleted after %v", took)
		}
	})
}
