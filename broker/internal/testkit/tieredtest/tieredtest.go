// Package tieredtest starts brokers with tiered storage, and fills tiered topics.
package tieredtest

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"gregor/broker"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/broker/internal/tiered/objectstore"
	"gregor/broker/internal/tiered/remotelog"
	"gregor/internal/testkit/waittest"
	"gregor/log/batch"
)

// Settings returns those of a broker that acts at once and has its store in folder, followed by more. They also suit
// brokertest.StartCluster.
func Settings(folder string, more ...string) []string {
	return append([]string{
		"gregor.remote.url", "file://" + folder,
		"gregor.remote.backup", "false",
		"rlmm.config.remote.log.metadata.topic.num.partitions", "3",
		"remote.log.manager.task.interval.ms", "20",
		"remote.log.manager.task.retry.backoff.ms", "10",
		"remote.log.manager.task.retry.backoff.max.ms", "50",
		"log.initial.task.delay.ms", "0",
		"log.segment.delete.delay.ms", "0",
	}, more...)
}

// TopicConfig returns the keys of a topic whose segments leave the disk once they are copied, followed by more.
func TopicConfig(more ...string) []string {
	return slices.Concat([]string{"remote.storage.enable", "true", "local.retention.bytes", "1", "retention.ms", "-1"}, more)
}

// New returns a broker that is not started yet, and uses store, such as a memstore.Store.
func New(t testing.TB, c broker.Config, dir string, store objectstore.Store, settings ...string) *brokertest.Broker {
	t.Helper()
	b := brokertest.New(t, c, dir, Settings(t.TempDir(), settings...)...)
	brokertest.Replace(b, func(objectstore.Store) objectstore.Store { return store })
	return b
}

// Start starts a broker that uses store.
func Start(t testing.TB, dir string, store objectstore.Store, settings ...string) *brokertest.Broker {
	t.Helper()
	return New(t, broker.Config{}, dir, store, settings...).MustStart()
}

// Service returns a broker's service.
func Service(b *brokertest.Broker) *remotelog.Service { return brokertest.Part[*remotelog.Service](b) }

// Value returns the value that Produce writes at an offset.
func Value(offset int64) string { return fmt.Sprintf("%06d", offset) + strings.Repeat("v", 994) }

// Produce appends records to partition 0, which b leads, each in a batch of its own.
func Produce(b *brokertest.Broker, topic string, records int) {
	b.T.Helper()
	c := b.Dial()
	for range records {
		record := kafkatest.NewRecord("", Value(b.Partition(topic, 0).Log.EndOffset()), kafkatest.NowMillis())
		if code := c.Produce(topic, 0, kafkatest.Batch(b.T, batch.None, record)).ErrorCode; code != 0 {
			b.T.Fatalf("producing to %s: error %d", topic, code)
		}
	}
}

// Roll closes the active segment of partition 0 on b, once its records are committed.
func Roll(b *brokertest.Broker, topic string) {
	b.T.Helper()
	l := b.Partition(topic, 0).Log
	waittest.For(b.T, func() bool {
		_, err := l.ExpiredLocally(b.T.Context(), -1, 0, true)
		return err == nil && l.SegmentAt(math.MaxInt64).Size() == 0
	})
}

// Fill appends closed segments of ten records each to partition 0. The last stays local until a record follows it.
func Fill(b *brokertest.Broker, topic string, segments int) {
	b.T.Helper()
	for range segments {
		Produce(b, topic, 10)
		Roll(b, topic)
	}
}

// AwaitCopied waits until b knows that partition 0 is in the store below an offset.
func AwaitCopied(b *brokertest.Broker, topic string, below int64) {
	b.T.Helper()
	waittest.For(b.T, func() bool { return Service(b).CopiedBelow(b.Partition(topic, 0)) >= below })
}

// AwaitLocalStart waits until the records of partition 0 below an offset have left the disk of b.
func AwaitLocalStart(b *brokertest.Broker, topic string, offset int64) {
	b.T.Helper()
	waittest.For(b.T, func() bool {
		brokertest.Part[remotelog.Config](b).Maintenance.CheckLocalRetention()
		return b.Partition(topic, 0).Log.LocalStart() >= offset
	})
}
