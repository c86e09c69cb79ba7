//go:build simulation

package simulation

import (
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/broker/internal/testkit/kafkatest"
	"gregor/broker/internal/testkit/memstore"
	"gregor/broker/internal/tiered/objectstore"
	"gregor/internal/testkit/seedtest"
)

// billedStore counts the requests that package bucket sends to S3 for small objects and short listings.
type billedStore struct {
	store    objectstore.Store
	requests atomic.Int64
}

func (s *billedStore) bill(requests int64) objectstore.Store {
	s.requests.Add(requests)
	return s.store
}

func (s *billedStore) Put(ctx context.Context, key string, body io.Reader, size int64) error {
	return s.bill(1).Put(ctx, key, body, size)
}

func (s *billedStore) Create(ctx context.Context, key string, data []byte) error {
	return s.bill(2).Create(ctx, key, data) // a conditional write reads first
}

func (s *billedStore) Replace(ctx context.Context, key string, old, data []byte) error {
	return s.bill(2).Replace(ctx, key, old, data)
}

func (s *billedStore) Get(ctx context.Context, key string, from, n int64) (io.ReadCloser, error) {
	return s.bill(1).Get(ctx, key, from, n)
}

func (s *billedStore) Delete(ctx context.Context, key string) error {
	return s.bill(1).Delete(ctx, key)
}

func (s *billedStore) List(ctx context.Context, prefix string) iter.Seq2[objectstore.Object, error] {
	return s.bill(1).List(ctx, prefix)
}

// writeEverywhere adds a record to each partition of a topic, and commits an offset for as many groups.
func (r *run) writeEverywhere(client *kgo.Client, topic string, partitions int32) {
	for i := range partitions {
		record := &kgo.Record{Topic: topic, Partition: i, Value: []byte("small")}
		r.check(client.ProduceSync(r.ctx, record).FirstErr())
		committed, err := kadm.NewClient(client).CommitOffsets(r.ctx, fmt.Sprint("group", i), kadm.OffsetsFromRecords(*record))
		r.check(errors.Join(err, committed.Error()))
	}
}

func TestBackupMakesFewRequests(t *testing.T) {
	for seed := range seedtest.Range(t, 1) {
		nodes := 1
		if seed%50 == 49 { // a cluster is too costly for every run
			nodes = 3
		}
		mustPass(t, func(o Options) Result { return countRequests(t, o, nodes) }, Options{Seed: seed})
	}
}

func countRequests(t *testing.T, o Options, nodes int) Result {
	const partitions, period = 50, 10 * time.Minute // long enough for a full index, and for merges of small extents
	shared, bills := memstore.New(), make([]billedStore, nodes)
	var started atomic.Int32
	o.Settings = map[string]string{"gregor.remote.url": "file://" + o.Dir + "/store", "log.roll.ms": "86400000"}
	o.Hook = func(pointer any) {
		asBucket(pointer)
		if store, ok := pointer.(*objectstore.Store); ok {
			bill := &bills[started.Add(1)-1]
			bill.store = shared
			*store = bill
		}
	}
	r := newWorld(o).startCluster(nodes)
	r.create(kafkatest.NewTopic("small", partitions, int16(nodes)))
	client, err := kgo.NewClient(
		kgo.SeedBrokers(r.nodes[0].address()), kgo.Dialer(r.dial), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if !r.check(err) {
		return r.end()
	}
	measure := func(load string, limit float64, work func()) {
		work()
		r.sleep(time.Minute)
		for i := range bills {
			bills[i].requests.Store(0)
		}
		began := time.Now()
		for next := began; time.Since(began) < period && r.sleep(time.Until(next)); next = next.Add(backupInterval) {
			work()
		}
		for i := range bills {
			rate := float64(bills[i].requests.Load()) / time.Since(began).Minutes()
			t.Logf("%s: %.1f requests a minute", load, rate)
			if rate > limit {
				r.failf("%s: a broker makes %.1f requests a minute, want at most %v", load, rate, limit)
			}
		}
		r.awaitBackup()
	}
	measure("small writes", 40, func() { r.writeEverywhere(client, "small", partitions) })
	client.Close()
	measure("idle", 4, func() {})
	return r.end()
}
