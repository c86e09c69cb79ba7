package integration_test

import (
	"encoding/binary"
	"errors"
	"net/netip"
	"runtime"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/memstore"
	"gregor/broker/internal/testkit/tieredtest"
	"gregor/broker/internal/tiered/metastore"
	"gregor/broker/internal/tiered/segments"
	"gregor/internal/testkit/waittest"
)

// load returns the journal of a topic that is not tiered, so that the test is its only writer.
func load(b *brokertest.Broker) (j *metastore.Journal, set *segments.Set) {
	b.T.Helper()
	waittest.For(b.T, func() bool { return b.Topic(topic) != nil })
	j = brokertest.Part[*metastore.Store](b).Open(segments.Partition{Topic: topic, TopicID: b.Topic(topic).ID})
	waittest.For(b.T, func() bool { _, err := j.Load(b.T.Context()); return err == nil })
	return j, j.Known().Set
}

// tieredRecord adds thousands of segments from an offset on, and takes them to a state.
func tieredRecord(b *brokertest.Broker, from int64, thousands int, state segments.State) {
	b.T.Helper()
	j, _ := load(b)
	for ; thousands > 0; thousands, from = thousands-1, from+1000 {
		var records []segments.Record
		for offset := from; offset < from+1000; offset++ {
			s := segments.Segment{Start: offset, End: offset, Size: 1, State: state}
			binary.BigEndian.PutUint64(s.ID[:], uint64(offset+1))
			records = append(records, j.Known().Set.Partition.History(s)...)
		}
		waittest.For(b.T, func() bool {
			set, _ := j.Load(b.T.Context())
			_, err := j.Append(b.T.Context(), b.Partition(topic, 0).LeaderEpoch(), set.Version, records)
			return err == nil
		})
	}
}

func heapBytes() int64 {
	var stats runtime.MemStats
	runtime.GC()
	runtime.GC() // empties the pools
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc)
}

// It measures the heap, and so does not run in parallel.
func TestMemoryOfManySegments(t *testing.T) {
	b := tieredtest.Start(t, t.TempDir(), memstore.New())
	b.Dial().CreateTopic(topic, 1)
	tieredRecord(b, 0, 1, segments.CopyFinished)
	before := heapBytes()
	tieredRecord(b, 1000, 100, segments.CopyFinished)
	j, set := load(b)
	each := (heapBytes() - before) / 100_000
	if t.Logf("%d bytes for each segment", each); each > 100 || len(set.Finished) != 101_000 {
		t.Errorf("%d segments take too much memory, or are too few", len(set.Finished))
	}
	runtime.KeepAlive(j)
}

func TestPrunedMetadataSurvivesItsCoordinator(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		q, _ := startCluster(t)
		q.CreateTopic(topic, []int32{0, 1, 2})
		writer := q.Leader(topic, 0)
		tieredRecord(writer, 0, 5, segments.CopyFinished) // more than one page
		tieredRecord(writer, 5000, 6, segments.DeleteFinished)
		_, want := load(writer)
		index := want.Partition.MetadataPartition(3)
		for _, b := range q.Brokers {
			waittest.For(t, func() bool { return b.Partition(replica.RemoteMetadataTopic, index).Log.StartOffset() >= 30_000 })
		}
		q.Leader(replica.RemoteMetadataTopic, index).Kill()
		for _, b := range q.Running() {
			if _, got := load(b); got.Len() != 5000 || !slices.Equal(got.Finished, want.Finished) {
				t.Errorf("broker %d has %d segments, or other ones", b.NodeID(), got.Len())
			}
		}
	})
}

func TestOutdatedWritersAreRejected(t *testing.T) {
	t.Parallel()
	b := tieredtest.Start(t, t.TempDir(), memstore.New())
	b.Dial().CreateTopic(topic, 1)
	j, set := load(b)
	for _, c := range []struct {
		epoch   int32
		version int64
		want    error
	}{
		{5, 0, nil}, {5, 0, kerr.InvalidUpdateVersion}, {4, 1, kerr.FencedLeaderEpoch},
		{segments.RemoverEpoch, 1, kerr.UnknownTopicOrPartition}, {6, 1, nil},
	} {
		claim := []segments.Record{set.Partition.Claim(segments.Leader{Epoch: c.epoch})}
		if _, err := j.Append(t.Context(), c.epoch, c.version, claim); !errors.Is(err, c.want) {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

func TestCoordinatorAnswersOnlyBrokers(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := brokertest.NewCluster(t, 2, tieredtest.Settings(t.TempDir(),
			"authorizer.class.name", "kafka.security.authorizer.AclAuthorizer", "super.users", "User:ANONYMOUS")...).OnZooKeeper().StartAll()
		user := brokertest.Part[*relay.Registry](c.Brokers[0]).NewCaller(
			api.Principal{Type: "User", Name: "alice"}, netip.MustParseAddrPort("127.0.0.1:1"))
		for _, q := range []relay.Question[any, any]{"read", "append", "deleted"} {
			if _, err := relay.Ask(t.Context(), user, 1, "remote.segments."+q, nil); !errors.Is(err, kerr.ClusterAuthorizationFailed) {
				t.Errorf("%s: %v", q, err)
			}
		}
	})
}
