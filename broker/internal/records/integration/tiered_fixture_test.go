package integration_test

import (
	"context"
	"errors"
	"io"
	"strings"
	"sync/atomic"
	"testing"

	"gregor/broker"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/replication/wholelog"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/broker/internal/testkit/tieredtest"
	"gregor/broker/internal/tiered/objectstore"
	"gregor/broker/internal/tiered/reader"
	"gregor/broker/internal/tiered/segments"
	"gregor/internal/testkit/waittest"
	"gregor/log/batch"
)

// tieredBroker has a folder as its store, and the smallest cache. A fetch waits for as long as a load takes.
type tieredBroker struct {
	*brokertest.Broker
	c      *kafkatest.Client
	faults *readerFaults
}

func tieredSettings(t testing.TB, more ...string) []string {
	return append(tieredtest.Settings(t.TempDir(), "gregor.remote.cache.bytes", "1048576",
		"remote.fetch.max.wait.ms", "100000", "log.retention.check.interval.ms", "50", "log.initial.task.delay.ms", "0",
	), settings(more...)...)
}

func startTiered(t testing.TB, more ...string) *tieredBroker {
	b, faults := brokertest.New(t, broker.Config{}, t.TempDir(), tieredSettings(t, more...)...), new(readerFaults)
	brokertest.Replace(b, func(c reader.Config) reader.Config {
		faults.Store, faults.Segments, c.Store, c.Segments = c.Store, c.Segments, faults, faults
		return c
	})
	return &tieredBroker{b, b.MustStart().Dial(), faults}
}

// readerFaults stands between the reader and what it reads. Copying is not affected.
type readerFaults struct {
	objectstore.Store
	reader.Segments
	away, empty, loading atomic.Bool
}

func (f *readerFaults) Get(ctx context.Context, key string, from, n int64) (io.ReadCloser, error) {
	switch {
	case f.away.Load():
		return nil, errors.New("the store is away")
	case f.empty.Load():
		return nil, objectstore.ErrNotFound
	}
	return f.Store.Get(ctx, key, from, n)
}

func (f *readerFaults) Find(p *replica.Partition, offset int64) (replica.RemoteSegment, bool, error) {
	if f.loading.Load() {
		return replica.RemoteSegment{}, false, segments.ErrLoading
	}
	return f.Segments.Find(p, offset)
}

// tieredTopic is the configuration of a topic that keeps only the last batch of writeTiered on the disk.
func tieredTopic() []string {
	return []string{"remote.storage.enable", "true", "segment.bytes", "70000", "local.retention.bytes", "66000"}
}

// writeTiered writes the values a, b and c to each partition of jobTopic, and waits until only c is local.
func writeTiered(b *brokertest.Broker) {
	c := b.Dial()
	for _, p := range b.Topic(jobTopic).Partitions() {
		for _, value := range []string{"a", "b", "c"} {
			record := kafkatest.NewRecord(strings.Repeat("k", 66000), value, kafkatest.NowMillis())
			kafkatest.WantCode(b.T, "produce", c.Produce(jobTopic, p.Index, kafkatest.Batch(b.T, batch.None, record)).ErrorCode, nil)
		}
	}
	awaitTiered(b)
}

func awaitTiered(b *brokertest.Broker) {
	for _, p := range b.Topic(jobTopic).Partitions() {
		waittest.For(b.T, func() bool { return wholelog.ForConsumer(p).LocalStart() == 2 })
	}
}

// startTieredJobs starts a broker after writeTiered.
func startTieredJobs(t *testing.T, partitions int32, more ...string) *tieredBroker {
	t.Parallel()
	b := startTiered(t, more...)
	b.c.CreateTopic(jobTopic, partitions, tieredTopic()...)
	writeTiered(b.Broker)
	return b
}
