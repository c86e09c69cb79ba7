package integration_test

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/coordinator/groupcoord"
	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/testkit/waittest"
	"gregor/log/batch"
)

// flat brings answers of all versions into one form: "name/partition=offset epoch metadata error".
func flat(r *kmsg.OffsetFetchResponse, nameOf func([16]byte) string) []string {
	var out []string
	line := func(topic string, p kmsg.OffsetFetchResponseTopicPartition) {
		metadata := "null"
		if p.Metadata != nil {
			metadata = fmt.Sprintf("%q", *p.Metadata)
		}
		out = append(out, fmt.Sprintf("%s/%d=%d %d %s %d", topic, p.Partition, p.Offset, p.LeaderEpoch, metadata, p.ErrorCode))
	}
	for _, t := range r.Topics {
		for _, p := range t.Partitions {
			line(t.Topic, p)
		}
	}
	for _, g := range r.Groups {
		for _, t := range g.Topics {
			name := t.Topic
			if r.Version >= 10 {
				name = nameOf(t.TopicID)
			}
			for _, p := range t.Partitions {
				line(name, kmsg.OffsetFetchResponseTopicPartition{Partition: p.Partition, Offset: p.Offset, LeaderEpoch: p.LeaderEpoch, Metadata: p.Metadata, ErrorCode: p.ErrorCode})
			}
		}
	}
	return out
}

// TestOffsetVersions commits and fetches at every version, all in one store.
func TestOffsetVersions(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b, c := brokertest.StartGroups(t, t.TempDir(), "num.partitions", "3")
		c.AutoCreate("t")
		id := b.Topic("t").ID
		nameOf := func(id [16]byte) string { return brokertest.Part[*replica.Catalog](b).ByID(id).Name }
		for v := int16(0); v <= 10; v++ {
			r := kafkatest.OffsetCommitRequest("g", "t", 1, int64(v)*10)
			note, epoch := fmt.Sprint("note ", v), int32(-1)
			r.Topics[0].TopicID = id
			p := &r.Topics[0].Partitions[0]
			p.Metadata, p.LeaderEpoch = &note, 6
			if v >= 6 {
				epoch = 6
			}
			if got := kafkatest.Do[*kmsg.OffsetCommitResponse](c, v, r).Topics[0]; got.Partitions[0].ErrorCode != 0 || got.Partitions[0].Partition != 1 || v < 10 && got.Topic != "t" || v >= 10 && got.TopicID != id {
				t.Fatalf("commit v%d: %+v", v, got)
			}
			for f := int16(0); f <= 10; f++ {
				r := kafkatest.OffsetFetchRequest("g", "t", 1, 2)
				r.Groups[0].Topics[0].TopicID = id
				seen := epoch
				if f < 5 {
					seen = -1
				}
				want := fmt.Sprintf(`[t/1=%d %d %q 0 t/2=-1 -1 "" 0]`, v*10, seen, note)
				if got := fmt.Sprint(flat(kafkatest.Do[*kmsg.OffsetFetchResponse](c, f, r), nameOf)); got != want {
					t.Errorf("commit v%d, fetch v%d: %s, want %s", v, f, got, want)
				}
				if f < 2 {
					continue
				}
				r.Topics, r.Groups[0].Topics = nil, nil
				want = fmt.Sprintf(`[t/1=%d %d %q 0]`, v*10, seen, note)
				if got := fmt.Sprint(flat(kafkatest.Do[*kmsg.OffsetFetchResponse](c, f, r), nameOf)); got != want {
					t.Errorf("commit v%d, fetch all v%d: %s, want %s", v, f, got, want)
				}
			}
		}
	})
}

// TestUnknownOffsets: what was never committed is -1 without error, for unknown groups, topics and partitions, at every
// version.
func TestUnknownOffsets(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b, c := brokertest.StartGroups(t, t.TempDir())
		c.AutoCreate("t")
		c.CommitOffset("known", "t", 1)
		for v := int16(0); v <= 10; v++ {
			for _, id := range []string{"never", "known", ""} {
				for _, topic := range []string{"t", "nowhere"} {
					r := kafkatest.OffsetFetchRequest(id, topic, 7)
					if v >= 10 {
						if topic == "nowhere" {
							continue
						}
						r.Groups[0].Topics[0].TopicID = b.Topic(topic).ID
					}
					got := flat(kafkatest.Do[*kmsg.OffsetFetchResponse](c, v, r), func([16]byte) string { return topic })
					if want := topic + `/7=-1 -1 "" 0`; len(got) != 1 || got[0] != want {
						t.Errorf("v%d %q %s: %v, want %s", v, id, topic, got, want)
					}
				}
			}
		}
		r := kafkatest.OffsetFetchRequest("known", "", 0)
		r.Groups[0].Topics[0].TopicID = [16]byte{9}
		got := kafkatest.Do[*kmsg.OffsetFetchResponse](c, 10, r).Groups[0].Topics[0]
		if got.TopicID != ([16]byte{9}) || got.Partitions[0].ErrorCode != kerr.UnknownTopicID.Code || got.Partitions[0].Offset != -1 {
			t.Errorf("unknown id: %+v", got)
		}
	})
}

// TestCommitRefusals: bad partitions are refused by themselves, a bad member for all.
func TestCommitRefusals(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		_, c := brokertest.StartGroups(t, t.TempDir(), "num.partitions", "4")
		c.AutoCreate("t")
		long, longest := strings.Repeat("ü", 4097), strings.Repeat("ü", 4096)
		r := kafkatest.OffsetCommitRequest("g", "t", 0, 5)
		add := func(topic string, partition int32, metadata *string) {
			more := kafkatest.OffsetCommitRequest("g", topic, partition, 5).Topics[0]
			more.Partitions[0].Metadata = metadata
			r.Topics = append(r.Topics, more)
		}
		add("t", 9, nil)
		add("nowhere", 0, nil)
		add("t", 1, &long)
		add("t", 2, &longest)
		codes := func(v int16) (out []int16) {
			for _, topic := range kafkatest.Do[*kmsg.OffsetCommitResponse](c, v, r).Topics {
				out = append(out, topic.Partitions[0].ErrorCode)
			}
			return out
		}
		want := []int16{0, kerr.UnknownTopicOrPartition.Code, kerr.UnknownTopicOrPartition.Code, kerr.OffsetMetadataTooLarge.Code, 0}
		if got := codes(8); fmt.Sprint(got) != fmt.Sprint(want) {
			t.Errorf("errors are %v, want %v", got, want)
		}
		if got := c.FetchOffset("g", "t"); got.Offset != 5 {
			t.Errorf("the good partition has %+v", got)
		}
		r.Group, r.Generation, r.MemberID = "none", 3, "m"
		for v, group := range map[int16]int16{8: kerr.IllegalGeneration.Code, 9: kerr.GroupIDNotFound.Code} {
			want := []int16{group, kerr.UnknownTopicOrPartition.Code, kerr.UnknownTopicOrPartition.Code, group, group}
			if got := codes(v); fmt.Sprint(got) != fmt.Sprint(want) {
				t.Errorf("v%d: errors are %v, want %v", v, got, want)
			}
		}
		byID := kafkatest.OffsetCommitRequest("g", "", 0, 5)
		byID.Topics[0].TopicID = [16]byte{7}
		if got := kafkatest.Do[*kmsg.OffsetCommitResponse](c, 10, byID).Topics[0]; got.TopicID != ([16]byte{7}) || got.Partitions[0].ErrorCode != kerr.UnknownTopicID.Code {
			t.Errorf("unknown id: %+v", got)
		}
		c.Member("live")
		if got := c.CommitOffset("live", "t", 5); got != kerr.UnknownMemberID.Code {
			t.Errorf("commit past the members: error %d", got)
		}
	})
}

// TestTopicDeletionRemovesOffsets: a topic of the same name begins without offsets, also when the broker was away
// meanwhile.
func TestTopicDeletionRemovesOffsets(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		dir := t.TempDir()
		b, c := brokertest.StartGroups(t, dir)
		c.AutoCreate("t")
		c.AutoCreate("u")
		c.CommitOffset("g", "t", 5)
		c.CommitOffset("g", "u", 6)
		b.DeleteTopic("t")
		c.AutoCreate("t")
		waittest.Until(t, func() error { return waittest.Equal(c.FetchOffset("g", "t").Offset, -1) })
		if got := c.FetchOffset("g", "u").Offset; got != 6 {
			t.Errorf("the other topic has %d", got)
		}
	})
}

func TestTopicDeletionWaitsForNoGroup(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b, c := brokertest.StartGroups(t, t.TempDir())
		c.AutoCreate("t")
		c.AutoCreate("u")
		c.CommitOffset("locked", "t", 5)
		c.CommitOffset("reader", "u", 6)
		b.Groups().View("locked", func(groupcoord.View) {
			b.DeleteTopic("u")
			waittest.For(t, func() bool {
				offsets := 0
				b.Groups().View("reader", func(v groupcoord.View) { offsets = len(maps.Collect(v.Offsets)) })
				return offsets == 0
			})
			b.DeleteTopic("t")
			c.AutoCreate("t")
		})
		c.CommitOffset("locked", "t", 1) // races with the removal
		if got := c.FetchOffset("locked", "t").Offset; got != 1 {
			t.Errorf("the new topic has the offset %d", got)
		}
	})
}

// TestOffsetDelete: what members use stays.
func TestOffsetDelete(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		_, c := brokertest.StartGroups(t, t.TempDir())
		c.AutoCreate("t")
		c.AutoCreate("u")
		request := func(id string) *kmsg.OffsetDeleteRequest {
			r := kmsg.NewPtrOffsetDeleteRequest()
			r.Group = id
			for _, topic := range []string{"t", "u", "nowhere"} {
				r.Topics = append(r.Topics, kmsg.OffsetDeleteRequestTopic{Topic: topic, Partitions: []kmsg.OffsetDeleteRequestTopicPartition{{Partition: 0}}})
			}
			return r
		}
		if got := kafkatest.Do[*kmsg.OffsetDeleteResponse](c, 0, request("none")); got.ErrorCode != kerr.GroupIDNotFound.Code || len(got.Topics) != 0 {
			t.Errorf("unknown group: %+v", got)
		}
		j := c.Member("g")
		for _, topic := range []string{"t", "u"} {
			r := kafkatest.OffsetCommitRequest("g", topic, 0, 5)
			r.Generation, r.MemberID = j.Generation, j.MemberID
			if got := kafkatest.Do[*kmsg.OffsetCommitResponse](c, 7, r).Topics[0].Partitions[0].ErrorCode; got != 0 {
				t.Fatalf("commit: error %d", got)
			}
		}
		got := kafkatest.Do[*kmsg.OffsetDeleteResponse](c, 0, request("g"))
		want := []int16{kerr.GroupSubscribedToTopic.Code, 0, kerr.UnknownTopicOrPartition.Code}
		for i, topic := range got.Topics {
			if topic.Partitions[0].ErrorCode != want[i] {
				t.Errorf("%s: error %d, want %d", topic.Topic, topic.Partitions[0].ErrorCode, want[i])
			}
		}
		if t0, u0 := c.FetchOffset("g", "t").Offset, c.FetchOffset("g", "u").Offset; t0 != 5 || u0 != -1 {
			t.Errorf("offsets are %d and %d", t0, u0)
		}
	})
}

// TestOffsetsCodec: offsets.topic.compression.codec compresses what is stored of groups, and it is read again.
func TestOffsetsCodec(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		for _, tc := range []struct {
			number string
			codec  batch.Codec
		}{{"0", batch.None}, {"1", batch.Gzip}, {"2", batch.Snappy}, {"3", batch.LZ4}, {"4", batch.Zstd}} {
			dir := t.TempDir()
			settings := []string{"offsets.topic.compression.codec", tc.number, "offsets.topic.num.partitions", "1"}
			b, c := brokertest.StartGroups(t, dir, settings...)
			c.AutoCreate("t")
			c.CommitOffset("g", "t", 42)
			b.Kill()
			text, err := os.ReadFile(filepath.Join(dir, replica.OffsetsTopic+"-0", "00000000000000000000.log"))
			brokertest.Must(t, err)
			h, err := batch.ReadHeader(text)
			if err != nil || h.Codec() != tc.codec {
				t.Errorf("codec %s: stored with %v: %v", tc.number, h.Codec(), err)
			}
			b, c = brokertest.StartGroups(t, dir, settings...)
			b.AwaitCoordinators()
			if got := c.FetchOffset("g", "t").Offset; got != 42 {
				t.Errorf("codec %s: offset is %d", tc.number, got)
			}
			b.Kill()
		}
	})
}

// TestOffsetsOfARecreatedTopic: version 10 names topics by id, so that what belongs to a topic of before is not taken
// for one of now.
func TestOffsetsOfARecreatedTopic(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b, c := brokertest.StartGroups(t, t.TempDir())
		c.AutoCreate("t")
		old := b.Topic("t").ID
		commit := func(id [16]byte) int16 {
			r := kafkatest.OffsetCommitRequest("g", "t", 0, 5)
			r.Topics[0].TopicID = id
			return kafkatest.Do[*kmsg.OffsetCommitResponse](c, 10, r).Topics[0].Partitions[0].ErrorCode
		}
		fetch := func(id [16]byte) kmsg.OffsetFetchResponseGroupTopicPartition {
			r := kafkatest.OffsetFetchRequest("g", "t", 0)
			r.Groups[0].Topics[0].TopicID = id
			return kafkatest.Do[*kmsg.OffsetFetchResponse](c, 10, r).Groups[0].Topics[0].Partitions[0]
		}
		if code := commit(old); code != 0 || fetch(old).Offset != 5 {
			t.Fatalf("commit: error %d, then %+v", code, fetch(old))
		}
		b.DeleteTopic("t")
		c.AutoCreate("t")
		if code := commit(old); code != kerr.UnknownTopicID.Code {
			t.Errorf("commit for the old topic: error %d", code)
		}
		if got := fetch(old); got.ErrorCode != kerr.UnknownTopicID.Code || got.Offset != -1 {
			t.Errorf("offset of the old topic: %+v", got)
		}
		waittest.Until(t, func() error { return waittest.Equal(fetch(b.Topic("t").ID).Offset, -1) })
		if got := fetch(b.Topic("t").ID); got.ErrorCode != 0 {
			t.Errorf("offset of the new topic: %+v", got)
		}
	})
}

// TestTopicMadeAgainElsewhere: the offsets of the topic that was there before are not those of the new one.
func TestTopicMadeAgainElsewhere(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b, c := brokertest.StartGroups(t, t.TempDir())
		place := func(id byte) {
			led := controller.Partition{Leader: brokertest.Neighbour, Replicas: []int32{brokertest.Neighbour}, ISR: []int32{brokertest.Neighbour}}
			partitions := map[int32]replica.PartitionUpdate{0: {Partition: led}}
			b.Apply(replica.Update{Name: "t", ID: [16]byte{id}, Partitions: partitions})
		}
		place(1)
		if got := c.CommitOffset("a", "t", 7); got != 0 {
			t.Fatalf("commit: error %d", got)
		}
		place(2)
		waittest.Until(t, func() error { return waittest.Equal(c.FetchOffset("a", "t").Offset, -1) })
	})
}

// TestExpiry: the housekeeper's look.
func TestExpiry(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b, c := brokertest.StartGroups(t, t.TempDir(), "offsets.retention.minutes", "1")
		c.AutoCreate("t")
		c.CommitOffset("g", "t", 1)
		b.Groups().Expire()
		if got := c.FetchOffset("g", "t").Offset; got != 1 {
			t.Errorf("offset is %d", got)
		}
		short := kafkatest.OffsetCommitRequest("short", "t", 0, 2)
		short.RetentionTimeMillis = 0
		kafkatest.Do[*kmsg.OffsetCommitResponse](c, 3, short)
		b.Groups().Expire()
		waittest.Until(t, func() error { return waittest.Equal(c.DescribeGroup("short", 0).State, "Dead") })
	})
}

func TestFetchOfAllOffsetsListsAFirstCommitInATransaction(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		_, c := brokertest.StartTxns(t, t.TempDir())
		c.AutoCreate("t")
		p := c.InitTxn("txn", false)
		kafkatest.WantCode(t, "adding the group", p.AddOffsets("g"), nil)
		kafkatest.WantCode(t, "committing", p.CommitTxnOffset(3, "g", "t", 2), nil)
		r := kmsg.NewPtrOffsetFetchRequest()
		r.Group = "g"
		if topics := kafkatest.Do[*kmsg.OffsetFetchResponse](c, 7, r).Topics; len(topics) != 0 {
			t.Errorf("without RequireStable, the offsets are %+v", topics)
		}
		r.RequireStable = true
		topics := kafkatest.Do[*kmsg.OffsetFetchResponse](c, 7, r).Topics
		if len(topics) != 1 || len(topics[0].Partitions) != 1 {
			t.Fatalf("the offsets are %+v, want one partition", topics)
		}
		kafkatest.WantCode(t, "fetching", topics[0].Partitions[0].ErrorCode, kerr.UnstableOffsetCommit)
	})
}
