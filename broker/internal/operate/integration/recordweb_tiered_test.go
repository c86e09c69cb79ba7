package integration_test

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"gregor/broker/internal/coordinator/groupcoord/lag"
	"gregor/broker/internal/replication/wholelog"
	"gregor/broker/internal/storage/committed"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/broker/internal/testkit/memstore"
	"gregor/broker/internal/testkit/tieredtest"
	"gregor/broker/internal/testkit/webtest"
	"gregor/internal/testkit/waittest"
	"gregor/log"
)

func TestPagesAndLagOfRemoteRecords(t *testing.T) {
	t.Parallel()
	store := memstore.New()
	b := tieredtest.Start(t, t.TempDir(), store, webtest.Settings("log.initial.task.delay.ms", "0")...)
	f := recordPages{Client: webtest.For(b), kafka: b.Dial()}
	f.kafka.CreateTopic("t", 3, tieredtest.TopicConfig("segment.bytes", "300")...)
	all := f.fill(rand.New(rand.NewPCG(1, 1)), func(n int) int64 { return 1000 + int64(n) })
	for _, p := range b.Topic("t").Partitions() {
		waittest.For(t, wholelog.ForConsumer(p).HasRemote)
	}

	store.SetFaults(func(memstore.Op, string) memstore.Fault { return memstore.Fail })
	f.Get(topicPath+"/records?limit=1").Want(200, "tiered storage", memstore.ErrInjected.Error())
	store.SetFaults(nil)
	waittest.For(t, func() bool { return len(f.read("limit=1000").Items) == len(all) })

	f.want(f.walk("limit=7").values(), page{Items: all}.values())
	f.want(f.walk("order=newest&limit=7").values(), page{Items: reversed(all)}.values())
	f.want(f.read("time=1005&limit=3").values(), "5 6 7")
	keyed := slices.DeleteFunc(reversed(all), func(r record) bool { return *r.Key != "k1" })
	f.want(len(f.walk("key=k1").Items), len(keyed))

	at := lag.Position{Partition: b.Partition("t", 0)}
	meter := lag.NewMeter(nil, func() time.Time { return time.UnixMilli(61_000) })
	f.want(meter.Measure(t.Context(), []lag.Position{at})[at].Age.Round(time.Second), time.Minute)
}

// countedLog counts the fetches of a reader, and the bytes that it takes from them.
type countedLog struct {
	wholelog.Log
	fetches, bytes int
}

func (l *countedLog) Fetch(r log.FetchRequest) (log.Fetched, error) {
	l.fetches++
	if trim := r.Trim; trim != nil {
		r.Trim = func(s log.Slice) (int, bool, error) {
			size, transactional, err := trim(s)
			l.bytes += size
			return size, transactional, err
		}
	}
	return l.Log.Fetch(r)
}

func TestSmallRemoteBatchesAreReadBackwardAboutOnce(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		const count = 1500
		store := memstore.New()
		b := tieredtest.Start(t, t.TempDir(), store, "log.initial.task.delay.ms", "0")
		client := b.Dial()
		client.CreateTopic("t", 1, tieredtest.TopicConfig("segment.bytes", "100000")...)
		stored := kafkatest.Batch(t, 0, at(kafkatest.NowMillis(), "k", strings.Repeat("v", 100)))
		for range count {
			kafkatest.WantCode(t, "Produce", client.Produce("t", 0, stored).ErrorCode, nil)
		}
		tieredtest.Roll(b, "t")
		tieredtest.Produce(b, "t", 1) // the last segment stays until a record follows it
		tieredtest.AwaitLocalStart(b, "t", count)

		l, gets := &countedLog{Log: wholelog.Searching(t.Context(), b.Partition("t", 0))}, store.Calls(memstore.Get)
		var reader committed.Reader
		reader.Backward(l, committed.Segment{Span: committed.Span{To: count}}, committed.ReadCommitted)
		for reader.NextBatch() {
		}
		brokertest.Must(t, reader.Err())
		size, gets := count*len(stored), store.Calls(memstore.Get)-gets
		if reader.Bytes() != int64(size) || l.bytes > 2*size || l.fetches > count/20 || gets > 20 {
			t.Errorf("%d of %d bytes took %d bytes, %d fetches and %d downloads", reader.Bytes(), size, l.bytes, l.fetches, gets)
		}
	})
}
