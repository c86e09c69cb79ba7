package integration_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/broker/internal/testkit/memstore"
	"gregor/broker/internal/testkit/tieredtest"
	"gregor/broker/internal/tiered/layout"
	"gregor/broker/internal/tiered/objectstore"
	"gregor/broker/internal/tiered/owner"
	"gregor/broker/internal/tiered/remotelog"
	"gregor/internal/meta"
	"gregor/internal/testkit/waittest"
)

const topic = "orders"

// filled starts a broker with four copied segments of ten records, of which only the last is local.
func filled(t testing.TB, config ...string) (*brokertest.Broker, *memstore.Store) {
	t.Helper()
	store := memstore.New()
	b := tieredtest.Start(t, t.TempDir(), store)
	b.Dial().CreateTopic(topic, 1, tieredtest.TopicConfig(config...)...)
	tieredtest.Fill(b, topic, 4)
	tieredtest.AwaitCopied(b, topic, 40)
	tieredtest.AwaitLocalStart(b, topic, 30)
	return b, store
}

// awaitObjects waits until the store has the three objects of the segments with these start offsets, and no others.
func awaitObjects(t testing.TB, store objectstore.Store, starts ...int64) {
	t.Helper()
	want := slices.Sorted(slices.Values(slices.Repeat(starts, 3)))
	waittest.For(t, func() bool {
		var got []int64
		for object := range store.List(t.Context(), "") {
			if name, ok := layout.ParseKey(object.Key); ok {
				got = append(got, name.StartOffset)
			}
		}
		slices.Sort(got)
		return slices.Equal(got, want)
	})
}

// checkCopies compares the objects with the records from the log start to an offset.
func checkCopies(b *brokertest.Broker, store objectstore.Store, below int64) {
	b.T.Helper()
	p := b.Partition(topic, 0)
	v, err := tieredtest.Service(b).View(p)
	brokertest.Must(b.T, err)
	next := p.Log.StartOffset()
	for s := range v.From(next) {
		data, err := objectstore.ReadAll(b.T.Context(), store, v.Partition.Name(s).Log(), int64(s.Size))
		brokertest.Must(b.T, err)
		for _, value := range kafkatest.Values(b.T, data, next) {
			if !strings.Contains(value, tieredtest.Value(next)) {
				b.T.Fatalf("offset %d has %.20s", next, value)
			}
			next++
		}
	}
	if next != below {
		b.T.Fatalf("the copies end before %d, want %d", next, below)
	}
}

func status(b *brokertest.Broker) remotelog.Status {
	return tieredtest.Service(b).Status(b.Partition(topic, 0))
}

func configure(b *brokertest.Broker, keysAndValues ...string) {
	b.T.Helper()
	r := kafkatest.IncrementalAlterRequest(kmsg.ConfigResourceTypeTopic, topic)
	for pair := range slices.Chunk(keysAndValues, 2) {
		r.Resources[0].Configs = append(r.Resources[0].Configs, kafkatest.Set(pair[0], pair[1]))
	}
	if result := kafkatest.Do[*kmsg.IncrementalAlterConfigsResponse](b.Dial(), 1, r).Resources[0]; result.ErrorCode != 0 {
		b.T.Fatal(*result.ErrorMessage)
	}
}

func TestCopyingContinuesAfterAKill(t *testing.T) {
	t.Parallel()
	b, store := filled(t)
	b.Kill()
	b = tieredtest.Start(t, b.DataDir(), store)
	tieredtest.Fill(b, topic, 1)
	tieredtest.AwaitCopied(b, topic, 50)
	awaitObjects(t, store, 0, 10, 20, 30, 40)
	checkCopies(b, store, 50)
}

func TestRemoteRecordsOutliveTheMetadataFile(t *testing.T) {
	t.Parallel()
	b, store := filled(t)
	b.Stop()
	brokertest.Must(t, os.Remove(filepath.Join(b.DataDir(), meta.FileName)))
	err := tieredtest.New(t, broker.Config{}, b.DataDir(), store).Start(t.Context())
	if err == nil || !strings.Contains(err.Error(), "delete the object "+owner.Key) {
		t.Fatalf("got %v", err)
	}
	brokertest.Must(t, store.Delete(t.Context(), owner.Key))
	b = tieredtest.Start(t, b.DataDir(), store)
	tieredtest.AwaitCopied(b, topic, 40)
	awaitObjects(t, store, 0, 10, 20, 30)
	checkCopies(b, store, 40)
}

func TestDeletionsReachTheStore(t *testing.T) {
	t.Parallel()
	b, store := filled(t)
	kafkatest.Do[kmsg.Response](b.Dial(), 2, kafkatest.DeleteRecordsRequest(topic, 0, 15))
	awaitObjects(t, store, 10, 20, 30)
	configure(b, "retention.bytes", "15000")
	awaitObjects(t, store, 20, 30)
	checkCopies(b, store, 40)
	configure(b, "retention.ms", "1")
	awaitObjects(t, store)
	configure(b, "retention.ms", "-1")
	tieredtest.Fill(b, topic, 1)
	awaitObjects(t, store, 40)
	b.DeleteTopic(topic)
	awaitObjects(t, store)
}
