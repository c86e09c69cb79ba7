package integration_test

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/coordinator/groupcoord/group"
	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/testkit/waittest"
	"gregor/log"
	"gregor/log/batch"
)

// startOneShard starts a broker with the topic "t" and one partition of __consumer_offsets.
func startOneShard(t testing.TB) (*brokertest.Broker, *kafkatest.Client) {
	b, c := brokertest.StartTxns(t, t.TempDir(), "offsets.topic.num.partitions", "1")
	c.FindCoordinator("g")
	c.CreateTopic("t", 1)
	return b, c
}

// whileUnloaded runs change while no broker coordinates the groups.
func whileUnloaded(b *brokertest.Broker, change func()) {
	epoch := b.Partition(offsets, 0).LeaderEpoch()
	b.SetLeader(offsets, 0, brokertest.Neighbour, epoch+1)
	change()
	b.SetLeader(offsets, 0, b.NodeID(), epoch+2)
	b.AwaitCoordinators()
}

// announceTopic puts "t" into the catalog with an id, whatever the metadata says.
func announceTopic(b *brokertest.Broker, id [16]byte) {
	elsewhere := []int32{brokertest.Neighbour}
	led := controller.Partition{Leader: brokertest.Neighbour, Replicas: elsewhere, ISR: elsewhere}
	b.Apply(replica.Update{Name: "t", ID: id, Partitions: map[int32]replica.PartitionUpdate{0: {Partition: led}}})
}

func wantCommitted(t testing.TB, c *kafkatest.Client, id string, want int64) {
	t.Helper()
	if got := c.FetchOffset(id, "t"); got.ErrorCode != 0 || got.Offset != want {
		t.Errorf("group %s has offset %d with error %d, want %d", id, got.Offset, got.ErrorCode, want)
	}
}

func TestTopicReplacedWhileItsOffsetsAreNotLoaded(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b, c := startOneShard(t)
		c.CommitOffset("rewritten", "t", 100)
		brokertest.Must(t, b.Groups().Shards()[0].Compact(t.Context()))
		c.CommitOffset("plain", "t", 100)
		copied := []group.PartitionOffset{{Partition: group.Partition{Topic: "t"}, Offset: group.Offset{Offset: 100}}}
		if err := <-b.Groups().CommitCopied("copied", copied, nil); err != nil {
			t.Fatal(err)
		}
		p := c.InitTxn("t", false)
		kafkatest.WantCode(t, "adding offsets", p.AddOffsets("pending"), nil)
		kafkatest.WantCode(t, "commit", p.CommitTxnOffset(3, "pending", "t", 100), nil)

		whileUnloaded(b, func() {
			b.DeleteTopic("t")
			c.CreateTopic("t", 1)
		})
		kafkatest.WantCode(t, "ending the transaction", p.End(true), nil)
		waittest.For(t, func() bool { return b.LastStable(offsets, 0) == b.Partition(offsets, 0).Log.EndOffset() })
		for _, id := range []string{"rewritten", "plain", "copied", "pending"} {
			wantCommitted(t, c, id, -1)
		}
		c.CommitOffset("plain", "t", 1)
		whileUnloaded(b, func() {})
		wantCommitted(t, c, "plain", 1)
	})
}

// Earlier releases, Kafka and a restore store no topic id.
func TestOffsetWithoutATopicIDIsKept(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b, c := startOneShard(t)
		key := kmsg.OffsetCommitKey{Version: 1, Group: "g", Topic: "t"}
		value := kmsg.OffsetCommitValue{Version: 3, Offset: 100, CommitTimestamp: kafkatest.NowMillis()}
		_, err := b.Groups().Shards()[0].AppendRecords([]group.Record{{Key: key.AppendTo(nil), Value: value.AppendTo(nil)}})
		brokertest.Must(t, err)
		whileUnloaded(b, func() {})
		wantCommitted(t, c, "g", 100)
	})
}

func TestOffsetOutlastsAnOutdatedCatalog(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b, c := startOneShard(t)
		c.CommitOffset("g", "t", 100)
		current := b.Topic("t")
		whileUnloaded(b, func() {
			b.Replicas().Forget(current)
			announceTopic(b, [16]byte{1})
		})
		wantCommitted(t, c, "g", 100)
		announceTopic(b, current.ID) // deletes the earlier topic
		wantCommitted(t, c, "g", 100)
	})
}

func TestOffsetOutlastsOldMetadata(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b, c := startOneShard(t)
		c.CommitOffset("g", "t", 100)
		b.Replicas().Catalog().SetMayLackTopics()
		whileUnloaded(b, func() {
			b.DeleteTopic("t")
			c.CreateTopic("t", 1)
		})
		wantCommitted(t, c, "g", 100)
	})
}

func TestOffsetOfATopicThatOldMetadataLacksIsKept(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b, c := startOneShard(t)
		c.CommitOffset("g", "t", 100)
		b.Replicas().Catalog().SetMayLackTopics()
		whileUnloaded(b, func() { b.DeleteTopic("t") })
		wantCommitted(t, c, "g", 100)
	})
}

func TestTopicReplacedWithoutNoticeOfItsDeletion(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b, c := brokertest.StartGroups(t, t.TempDir())
		announceTopic(b, [16]byte{1})
		c.CommitOffset("g", "t", 100)
		wantCommitted(t, c, "g", 100)
		b.Replicas().Forget(b.Topic("t"))
		c.CreateTopic("t", 1)
		wantCommitted(t, c, "g", -1)
	})
}

func TestOffsetsOfADeletedTopicAreHiddenBeforeTheirTombstonesAreCommitted(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		l := startLeader(t)
		l.CommitOffset("a", "t", 100)
		l.elect(offsets, partitionOfA, 0, 1, 0, 1, 2)
		l.Replicas().Delete(l.Topic("t"))
		l.wantOffset("a", -1, nil)
	})
}

// The header leaves the value as it is for Kafka 2.8, Burrow and earlier releases.
func TestTopicIDIsStoredInAHeader(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b, c := startOneShard(t)
		c.CommitOffset("g", "t", 100)
		slice, err := b.Partition(offsets, 0).Log.Fetch(log.FetchRequest{
			Offset: 0, MaxBytes: 1 << 20, Limit: log.ToLogEnd, MinOne: true,
		})
		brokertest.Must(t, err)
		defer slice.Release()
		raw := make([]byte, slice.Size)
		_, err = slice.File.ReadAt(raw, slice.Pos)
		var reader batch.Reader
		brokertest.Must(t, err, reader.Reset(raw, 0))
		var record batch.Record
		if !reader.Next(&record) {
			t.Fatalf("no record: %v", reader.Err())
		}
		headers, id := slices.Collect(record.Headers.All()), b.Topic("t").ID
		if len(headers) != 1 || headers[0].Key != "gregor.topic.id" || !slices.Equal(headers[0].Value, id[:]) {
			t.Errorf("headers are %v, want the id %v", headers, id)
		}
		if len(record.Value) != 24 || record.Value[1] != 3 {
			t.Errorf("value is %x, want 24 bytes of version 3", record.Value)
		}
	})
}
