package integration_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/replication/isr"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/limits/quota"
	"gregor/internal/testkit/waittest"
	"gregor/log"
	"gregor/log/batch"
	"gregor/log/vfs"
	"gregor/log/vfs/faultfs"
)

const topic = brokertest.ReplicatedTopic

func oneRecord(t testing.TB, value string) []byte {
	return kafkatest.Batch(t, batch.None, kafkatest.NewRecord("k", value, kafkatest.NowMillis()))
}

// waiting makes a request wait for longer than any test runs.
func waiting(r *kmsg.FetchRequest) *kmsg.FetchRequest {
	r.MaxWaitMillis = 3_600_000
	return r
}

func requested(r *kmsg.FetchRequest) *kmsg.FetchRequestTopicPartition {
	return &r.Topics[0].Partitions[0]
}

// incremental returns the next request of a session, in which nothing has changed.
func incremental(previous *kmsg.FetchRequest, session int32) *kmsg.FetchRequest {
	r := *previous
	r.SessionID, r.SessionEpoch, r.Topics = session, r.SessionEpoch+1, nil
	return &r
}

func fetched(c *brokertest.Exchange) kmsg.FetchResponseTopicPartition {
	return c.Response().(*kmsg.FetchResponse).Topics[0].Partitions[0]
}

// wantRecords checks the values, separated by spaces, and the high watermark of a response without an error.
func wantRecords(t testing.TB, got kmsg.FetchResponseTopicPartition, values string, highWatermark int64) {
	t.Helper()
	kafkatest.WantCode(t, "fetch", got.ErrorCode, nil)
	have := strings.Join(kafkatest.Values(t, got.RecordBatches, 0), " ")
	if have != values || got.HighWatermark != highWatermark {
		t.Errorf("got %q with high watermark %d, want %q with %d", have, got.HighWatermark, values, highWatermark)
	}
}

func follower(b *brokertest.Replicated, id int32) isr.Follower {
	all := b.Partition().Followers()
	return all[slices.IndexFunc(all, func(f isr.Follower) bool { return f.ID == id })]
}

func TestFollowerReadsToLogEnd(t *testing.T) {
	b := brokertest.StartReplicated(t, broker.Config{})
	b.Write("a", "b")
	b.SetTopicConfig(topic, "gregor.read.enabled", "false")
	for version := int16(4); version <= 18; version++ {
		r := b.FollowerFetch(version, 1, 0)
		r.IsolationLevel = int8(version % 2)
		wantRecords(t, fetched(b.Call(version, r)), "a b", 0)
	}
	b.Commit(1)
	wantRecords(t, fetched(b.Call(15, b.FollowerFetch(15, 1, 2))), "", 1)
	if got := follower(b, 1).End; got != 2 {
		t.Errorf("the follower has claimed %d, want 2", got)
	}
}

func TestReplicaIDsOfConsumers(t *testing.T) {
	b := brokertest.StartReplicated(t, broker.Config{})
	b.Write("a", "b")
	b.Commit(1)
	wantRecords(t, fetched(b.Call(12, b.FollowerFetch(12, -2, 0))), "a", 1)
	for version := range int16(4) {
		for _, id := range []int32{0, 1, 9} {
			got := fetched(b.Call(version, b.FollowerFetch(version, id, 2)))
			wantRecords(t, got, "", 1)
		}
	}
	if got := follower(b, 1).End; got != 1 {
		t.Errorf("an old consumer has moved the follower to %d", got)
	}

	c := brokertest.Start(t, t.TempDir()).Dial()
	c.AutoCreate("single")
	c.Produce("single", 0, oneRecord(t, "a"))
	r := kafkatest.FetchRequest("single", 0, 0, 0)
	r.ReplicaID = 9
	wantRecords(t, kafkatest.Do[*kmsg.FetchResponse](c, 12, r).Topics[0].Partitions[0], "a", 1)
}

func TestFollowerIsWokenBeforeTheSync(t *testing.T) {
	faults := faultfs.New(vfs.OS())
	b := brokertest.StartReplicated(t, broker.Config{FS: faults})
	b.Write("a")
	gate := make(chan struct{})
	defer close(gate)
	faults.Add(faultfs.Rule{Match: brokertest.SyncsRecords, Block: gate})

	call := b.Call(12, waiting(b.FollowerFetch(12, 1, 1))).WantWaiting("at the log end")
	records := oneRecord(t, "b")
	b.Call(9, kafkatest.ProduceRequest(topic, 0, 1, records)).Response()
	wantRecords(t, fetched(call), "b", 0)
	// Neither a follower nor a consumer waits for the sync of what was acknowledged.
	wantRecords(t, fetched(b.Call(12, b.FollowerFetch(12, 1, 2))), "", 0)
	wantRecords(t, fetched(b.Call(12, kafkatest.FetchRequest(topic, 0, 0, 0))), "", 0)
}

func TestRejectedFetchClaimsNothing(t *testing.T) {
	b := brokertest.StartReplicated(t, broker.Config{})
	b.Write("a", "b", "c")
	b.Commit(2)
	brokertest.Must(t, b.Partition().Log.MoveStart(1))
	b.Elect(0, 3, 0, 1, 2)
	b.Write("d", "e")
	before := follower(b, 1)
	for _, tc := range []struct {
		name               string
		id, epoch, fetched int32
		offset             int64
		want               *kerr.Error
		diverging          string
	}{
		{"old epoch", 1, 2, 1, 3, kerr.FencedLeaderEpoch, ""},
		{"new epoch", 1, 4, 1, 3, kerr.UnknownLeaderEpoch, ""},
		{"no replica", 9, 3, 1, 4, kerr.UnknownLeaderEpoch, ""},
		{"no replica, no epoch", 9, -1, -1, 3, kerr.NotLeaderForPartition, ""},
		{"the leader itself", 0, 3, 1, 3, kerr.UnknownLeaderEpoch, ""},
		{"beyond the end", 1, 3, -1, 6, kerr.OffsetOutOfRange, ""},
		{"below the start", 1, 3, -1, 0, kerr.OffsetOutOfRange, ""},
		{"below the start and diverging", 1, 3, 2, 0, kerr.OffsetOutOfRange, ""},
		{"records of a later epoch", 1, 3, 4, 4, kerr.OffsetOutOfRange, ""},
		{"longer epoch", 1, 3, 1, 4, nil, "1 ends at 3"},
		{"epoch that the leader lacks", 1, 3, 2, 3, nil, "1 ends at 3"},
		{"diverging beyond the end", 1, 3, 1, 9, nil, "1 ends at 3"},
	} {
		r := waiting(b.FollowerFetch(12, tc.id, tc.offset))
		requested(r).CurrentLeaderEpoch, requested(r).LastFetchedEpoch = tc.epoch, tc.fetched
		got := fetched(b.Call(12, r))
		kafkatest.WantCode(t, tc.name, got.ErrorCode, tc.want)
		diverging := ""
		if d := got.DivergingEpoch; d.Epoch >= 0 {
			diverging = fmt.Sprint(d.Epoch, " ends at ", d.EndOffset)
		}
		if diverging != tc.diverging || len(got.RecordBatches) > 0 {
			t.Errorf("%s: diverging %q and %d bytes, want %q", tc.name, diverging, len(got.RecordBatches), tc.diverging)
		}
		if now := follower(b, 1); now != before {
			t.Fatalf("%s: the follower has changed from %+v to %+v", tc.name, before, now)
		}
	}
}

func TestClaimOncePerRequest(t *testing.T) {
	b := brokertest.StartReplicated(t, broker.Config{})
	r := b.FollowerFetch(12, 1, 0)
	r.SessionEpoch = 0
	session := b.Call(12, r).Response().(*kmsg.FetchResponse).SessionID

	// A new leadership knows nothing of the follower until the session, which does not name the partition, claims.
	requested(r).CurrentLeaderEpoch = -1
	r.SessionID, r.SessionEpoch = session, 1
	b.Call(12, r).Response()
	b.Elect(replica.NoLeader, 2, 0, 1, 2)
	b.Elect(0, 3, 0, 1, 2)
	call := b.Call(12, waiting(incremental(r, session))).WantWaiting("at the log end")
	claimed := follower(b, 1)
	if claimed.End != 0 {
		t.Fatalf("after an incremental request the follower is %+v", claimed)
	}
	call.Expire().Response()
	if now := follower(b, 1); now != claimed {
		t.Errorf("the end of the wait has changed the follower from %+v to %+v", claimed, now)
	}
}

func TestIdleFollowerStaysCaughtUp(t *testing.T) {
	b := brokertest.StartReplicated(t, broker.Config{})
	b.Write("a")
	b.Commit(1)
	r := b.FollowerFetch(12, 1, 1)
	r.SessionEpoch = 0
	session := b.Call(12, r).Response().(*kmsg.FetchResponse).SessionID
	before := follower(b, 1).CaughtUp
	waittest.For(t, func() bool {
		r = incremental(r, session)
		b.Call(12, r).Response()
		return follower(b, 1).CaughtUp.After(before)
	})
}

func TestWaitEndsWithTheLatestHighWatermark(t *testing.T) {
	b := brokertest.StartReplicated(t, broker.Config{})
	b.Write("a")
	call := b.Call(12, waiting(b.FollowerFetch(12, 1, 1))).WantWaiting("at the log end")
	b.Commit(1)
	wantRecords(t, fetched(call.Expire()), "", 1)

	call = b.Call(12, waiting(b.FollowerFetch(12, 1, 1))).WantWaiting("with everything committed")
	wantRecords(t, fetched(call.Expire()), "", 1)

	call = b.Call(12, waiting(b.FollowerFetch(12, 1, 1))).WantWaiting("with everything committed")
	b.Write("b")
	wantRecords(t, fetched(call), "b", 1)
}

func TestWaitingFollowerHearsOfElections(t *testing.T) {
	b := brokertest.StartReplicated(t, broker.Config{})
	for epoch, leader := range []int32{0, 2} {
		call := b.Call(12, waiting(b.FollowerFetch(12, 1, 0))).WantWaiting("at the log end")
		b.Elect(leader, int32(epoch+2), 0, 1, 2)
		kafkatest.WantCode(t, "after an election", fetched(call).ErrorCode, kerr.FencedLeaderEpoch)
	}
	got := fetched(b.Call(12, b.FollowerFetch(12, 1, 0)))
	kafkatest.WantCode(t, "following a follower", got.ErrorCode, kerr.NotLeaderForPartition)
}

func TestHighWatermarkEndsWaitOnlyOnRequest(t *testing.T) {
	b := brokertest.StartReplicated(t, broker.Config{})
	b.Write("a")
	plain := b.Call(18, waiting(b.FollowerFetch(18, 1, 1)))
	r := waiting(b.FollowerFetch(18, 1, 1))
	requested(r).HighWatermark = 0
	old := b.Call(17, r) // at which the field is not defined
	r.SessionEpoch = 0
	eager := b.Call(18, r).WantWaiting("the high watermark is known")

	b.Commit(1)
	resp := eager.Response().(*kmsg.FetchResponse)
	wantRecords(t, resp.Topics[0].Partitions[0], "", 1)
	plain.WantWaiting("without the field")
	old.WantWaiting("before version 18")
	b.Call(18, incremental(r, resp.SessionID)).WantWaiting("the session has told the high watermark")
	r.SessionEpoch = -1
	wantRecords(t, fetched(b.Call(18, r)), "", 1)
}

func TestFollowerHearsOfLogStart(t *testing.T) {
	b := brokertest.StartReplicated(t, broker.Config{})
	b.Write("a", "b")
	b.Commit(2)
	r := b.FollowerFetch(12, 2, 2)
	r.SessionEpoch = 0
	session := b.Call(12, r).Response().(*kmsg.FetchResponse).SessionID
	parked := b.Call(12, waiting(b.FollowerFetch(12, 1, 2))).WantWaiting("at the log end")

	b.Call(2, kafkatest.DeleteRecordsRequest(topic, 0, 1))
	r = waiting(incremental(r, session))
	for _, call := range []*brokertest.Exchange{parked, b.Call(12, r)} {
		if got := fetched(call).LogStartOffset; got != 1 {
			t.Errorf("log start is %d, want 1", got)
		}
	}
	b.Call(12, incremental(r, session)).WantWaiting("the session has told the log start")
}

func TestFollowerGetsAtMostSegmentBytes(t *testing.T) {
	b := brokertest.StartReplicated(t, broker.Config{})
	b.Write(slices.Repeat([]string{strings.Repeat("x", 500)}, 5)...)
	b.SetTopicConfig(topic, "segment.bytes", "1200")
	if got := len(fetched(b.Call(12, b.FollowerFetch(12, 1, 0))).RecordBatches); got == 0 || got > 1200 {
		t.Errorf("got %d bytes", got)
	}
}

func TestThrottleHoldsBackFollowersOutsideISR(t *testing.T) {
	b := brokertest.StartReplicated(t, broker.Config{},
		"leader.replication.throttled.rate", "1", "replication.quota.window.size.seconds", "3600",
		"replication.quota.window.num", "2")
	b.Elect(0, 2, 0, 1)
	large := strings.Repeat("x", 20_000)
	b.Write("a", large)
	b.Claim(2, 1)
	waittest.For(t, func() bool { return b.Partition().Log.HighWatermark() == 2 })
	b.SetTopicConfig(topic, "leader.replication.throttled.replicas", "0:0")

	wantRecords(t, fetched(b.Call(12, b.FollowerFetch(12, 2, 0))), "a "+large, 2)
	held := b.Call(12, waiting(b.FollowerFetch(12, 2, 1))).WantWaiting("over the limit")
	if got := follower(b, 2).End; got != 1 {
		t.Errorf("a follower that is held back has claimed %d, want 1", got)
	}
	b.Write("c")
	wantRecords(t, fetched(held.WantWaiting("after an append").Expire()), "", 2)
	wantRecords(t, fetched(b.Call(12, b.FollowerFetch(12, 1, 2))), "c", 2)

	b.SetTopicConfig(topic, "leader.replication.throttled.replicas", "0:1")
	wantRecords(t, fetched(b.Call(12, b.FollowerFetch(12, 2, 1))), large+" c", 2)
}

func TestFollowersAreNotClients(t *testing.T) {
	b := brokertest.StartReplicated(t, broker.Config{},
		"max.incremental.fetch.session.cache.slots", "1", "gregor.metrics.listener", "127.0.0.1:0")
	large := strings.Repeat("x", 20_000)
	b.Write(large)
	consumer := kafkatest.FetchRequest(topic, 0, 0, 0)
	consumer.SessionEpoch = 0
	b.Call(12, consumer).Response()
	quotas := brokertest.Part[*quota.Manager](b.Broker)
	quotas.SetFallback(quota.Consume, 1)
	quotas.SetFallback(quota.Request, 1e-9)

	r := b.FollowerFetch(12, 1, 0)
	r.SessionEpoch = 0
	call := b.Call(12, r)
	resp := call.Response().(*kmsg.FetchResponse)
	if resp.SessionID == 0 || call.Mute() != 0 {
		t.Fatalf("session is %d, throttled for %v", resp.SessionID, call.Mute())
	}
	wantRecords(t, resp.Topics[0].Partitions[0], large, 0)
	if got := b.Topic(topic).Traffic.FetchedBytes.Load(); got != 0 {
		t.Errorf("%d bytes count as consumed", got)
	}
}

func TestIdlePartitionsAreNotRead(t *testing.T) {
	const partitions = 20
	faults := faultfs.New(vfs.OS())
	b := brokertest.StartReplicated(t, broker.Config{FS: faults})
	b.ElectAll(partitions, 0, 2, 0, 1, 2)
	r := waiting(b.FollowerFetch(12, 1, 0))
	for n := int32(1); n < partitions; n++ {
		records := oneRecord(t, "v")
		b.Call(9, kafkatest.ProduceRequest(topic, n, 1, records)).Response()
		idle := *requested(r)
		idle.Partition, idle.FetchOffset, idle.LastFetchedEpoch = n, 1, 2
		r.Topics[0].Partitions = append(r.Topics[0].Partitions, idle)
		faults.Add(faultfs.Rule{Kind: faultfs.Read, Path: fmt.Sprintf("/r-%d/", n), Err: syscall.EIO})
	}
	call := b.Call(12, r).WantWaiting("at the log ends")
	b.Write("a")
	for _, p := range call.Response().(*kmsg.FetchResponse).Topics[0].Partitions {
		if p.ErrorCode != 0 || (len(p.RecordBatches) > 0) != (p.Partition == 0) {
			t.Errorf("partition %d: error %d and %d bytes", p.Partition, p.ErrorCode, len(p.RecordBatches))
		}
	}
	requested(r).Partition = 1
	kafkatest.WantCode(t, "a read that needs the file", fetched(b.Call(12, r)).ErrorCode, kerr.KafkaStorageError)
}

func TestThirdFetchOfSameOffsetFindsDamage(t *testing.T) {
	b := brokertest.StartReplicated(t, broker.Config{})
	b.Write("intact", "damaged")
	l := b.Partition().Log
	segment, err := os.OpenFile(filepath.Join(l.Dir(), "00000000000000000000.log"), os.O_WRONLY, 0)
	brokertest.Must(t, err)
	_, err = segment.WriteAt([]byte("X"), l.Size()-3)
	brokertest.Must(t, err, segment.Close())

	b.Claim(0, 1, 2, 1, 2)
	if _, suspected := l.Suspect(); suspected {
		t.Fatal("the segment is suspected after two fetches of each follower")
	}
	b.Claim(0, 1)
	id, suspected := l.Suspect()
	if !suspected {
		t.Fatal("the third fetch has not found the damage")
	}
	if found, err := l.Scrub(id, log.ScrubOptions{Cached: true}); len(found.Damage) == 0 {
		t.Errorf("the suspected segment has no damage: %v", err)
	}
}
