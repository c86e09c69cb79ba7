package integration_test

import (
	"fmt"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/replication/wholelog"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/broker/internal/testkit/tieredtest"
	"gregor/internal/limits/quota"
	"gregor/internal/testkit/waittest"
	"gregor/log"
	"gregor/wire"
)

// wantFetched compares the error code and the values of each partition, as in "0:a 0:".
func wantFetched(t testing.TB, r kmsg.Response, want string) {
	t.Helper()
	var got []string
	for _, p := range r.(*kmsg.FetchResponse).Topics[0].Partitions {
		got = append(got, fmt.Sprintf("%d:%s", p.ErrorCode, strings.Join(kafkatest.Values(t, p.RecordBatches, 0), "")))
	}
	if strings.Join(got, " ") != want {
		t.Fatalf("fetched %q, want %q", got, want)
	}
}

// fetchJobs has an offset for each partition from 0 on.
func fetchJobs(wait time.Duration, offsets ...int64) *kmsg.FetchRequest {
	r := kafkatest.FetchRequest(jobTopic, 0, 0, wait)
	p := r.Topics[0].Partitions[0]
	r.Topics[0].Partitions = nil
	for i, offset := range offsets {
		p.Partition, p.FetchOffset = int32(i), offset
		r.Topics[0].Partitions = append(r.Topics[0].Partitions, p)
	}
	return r
}

func TestTieredOutageIsNeitherAGapNorAnEnd(t *testing.T) {
	b := startTieredJobs(t, 2)
	for _, loading := range []bool{true, false} {
		b.faults.away.Store(true)
		b.faults.loading.Store(loading)
		wantFetched(t, b.Call(12, fetchJobs(time.Hour, 0, 2)).Response(), "0: 0:c")
		for _, version := range []int16{0, 3, 12} {
			wantFetched(t, b.Call(version, fetchJobs(0, 0, 3)).WantWaiting("for the store").Expire().Response(), "0: 0:")
			alone := fetched(b.Call(version, fetchJobs(0, 0)).WantWaiting("for the store").Expire())
			if code := alone.ErrorCode; code != kerr.NotLeaderForPartition.Code && code != kerr.KafkaStorageError.Code {
				t.Errorf("version %d: a fetch of one partition gets the code %d, want one that Java retries", version, code)
			}
		}
		kafkaGo := b.Call(10, fetchJobs(0, 0)).WantWaiting("for the store").Expire()
		kafkatest.WantCode(t, "a fetch of kafka-go", fetched(kafkaGo).ErrorCode, kerr.NotLeaderForPartition)
		search := kafkatest.ListOffsetsRequest(jobTopic, 0, 0)
		search.TimeoutMillis = 1
		found := kafkatest.Do[*kmsg.ListOffsetsResponse](b.c, 10, search).Topics[0].Partitions[0]
		kafkatest.WantCode(t, "a search by time", found.ErrorCode, kerr.RequestTimedOut)
	}
	waiting := b.Call(12, fetchJobs(time.Hour, 0)).WantWaiting("for the store")
	b.faults.away.Store(false)
	wantFetched(t, waiting.Response(), "0:a")
}

func TestTieredMissingObjectIsAnError(t *testing.T) {
	b := startTieredJobs(t, 2)
	b.faults.empty.Store(true)
	wantFetched(t, kafkatest.Do[kmsg.Response](b.c, 12, fetchJobs(0, 0, 3)), "56: 0:")
}

func TestTieredRecordsUseSendfileAndQuotas(t *testing.T) {
	b := startTieredJobs(t, 1)
	wantFetched(t, kafkatest.Do[kmsg.Response](b.c, 12, fetchJobs(0, 0)), "0:a")
	server := brokertest.Part[*wire.Server](b.Broker)
	waittest.For(t, func() bool { return runtime.GOOS != "linux" || server.Stats().SendfileBytes > 66000 })
	b.c.SetQuota(quota.Default, quota.Consume, 100)
	if r := kafkatest.Do[*kmsg.FetchResponse](b.c, 12, fetchJobs(0, 1)); r.ThrottleMillis == 0 {
		t.Error("remote records do not count for the quota")
	}
}

func TestTieredSessionWithMorePartitionsThanTheCacheHolds(t *testing.T) {
	const partitions = 24
	b := startTieredJobs(t, partitions)
	offsets := make([]int64, partitions)
	r := fetchJobs(time.Hour, offsets...)
	r.SessionEpoch = 0
	for read := 0; read < 3*partitions; r.SessionEpoch++ {
		response := kafkatest.Do[*kmsg.FetchResponse](b.c, 12, r)
		r.SessionID, r.Topics[0].Partitions = response.SessionID, nil
		for _, p := range response.Topics[0].Partitions {
			kafkatest.WantCode(t, "fetch", p.ErrorCode, nil)
			for _, value := range kafkatest.Values(t, p.RecordBatches, 0) {
				if value[0] != "abc"[offsets[p.Partition]] {
					t.Fatalf("partition %d has %q at offset %d", p.Partition, value, offsets[p.Partition])
				}
				read, offsets[p.Partition] = read+1, offsets[p.Partition]+1
				r.Topics[0].Partitions = append(r.Topics[0].Partitions, fetchJobs(0, offsets...).Topics[0].Partitions[p.Partition])
			}
		}
	}
}

func TestTieredTimestamps(t *testing.T) {
	t.Parallel()
	b := startTiered(t)
	b.c.CreateTopic(jobTopic, 1, tieredTopic()...)
	want := func(offsetsAndEpochs string) {
		t.Helper()
		var got []string
		for _, at := range []int64{
			kafkatest.TimeEarliest, kafkatest.TimeEarliestLocal, kafkatest.TimeLatestTiered, kafkatest.TimePendingUpload,
		} {
			r := kafkatest.ListOffsetsRequest(jobTopic, at, 0)
			p := kafkatest.Do[*kmsg.ListOffsetsResponse](b.c, 11, r).Topics[0].Partitions[0]
			kafkatest.WantCode(t, "ListOffsets", p.ErrorCode, nil)
			got = append(got, fmt.Sprintf("%d/%d", p.Offset, p.LeaderEpoch))
		}
		if strings.Join(got, " ") != offsetsAndEpochs {
			t.Errorf("got %q, want %q", got, offsetsAndEpochs)
		}
	}
	want("0/0 0/0 -1/-1 -1/-1")
	b.SetLeader(jobTopic, 0, b.NodeID(), 3)
	writeTiered(b.Broker)
	b.SetLeader(jobTopic, 0, b.NodeID(), 5)
	want("0/3 2/3 1/3 2/3")
}

func TestTieredShareGroupAndDeadLetters(t *testing.T) {
	b := startTieredJobs(t, 1, autoCreate, "true")
	j, letters := open(b.Broker), newFixture(b.Broker, 0)
	j.initialize(1, 0)
	configure(b.c, "dlq.jobs", true)
	b.faults.away.Store(true)
	w := j.worker("w")
	waiting := w.call().WantWaiting("for the store")
	letters.reject(0, 2)
	b.faults.away.Store(false)
	wantSent(t, waiting.Response().(*kmsg.ShareFetchResponse), "0-0/1", "a")
	wantSent(t, w.fetch(), "1-1/1", "b")
	wantSent(t, w.fetch(), "2-2/1", "c")
	letters.awaitDone(3)
	wantLetters(t, read(t, b.c, "dlq.jobs", 0), "0:a 1:b 2:c")
}

func TestTieredFollower(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		cluster := brokertest.StartCluster(t, 3, tieredSettings(t)...)
		cluster.CreateTopic(jobTopic, []int32{0, 1}, tieredTopic()...)
		leader, follower := cluster.Brokers[0], cluster.Brokers[1]
		writeTiered(leader)
		awaitTiered(follower)
		wantFetched(t, follower.Call(12, fetchJobs(0, 1)).Response(), "0:b")

		r := fetchJobs(0, 1)
		r.ReplicaID = 1
		p := leader.Call(12, r).Response().(*kmsg.FetchResponse).Topics[0].Partitions[0]
		if kafkatest.WantCode(t, "a follower's fetch", p.ErrorCode, kerr.OffsetMovedToTieredStorage); p.LogStartOffset != 0 {
			t.Errorf("the error comes with the log start %d", p.LogStartOffset)
		}
	})
}

func TestTieredSegmentLeavesDuringACommittedRead(t *testing.T) {
	t.Parallel()
	b := startTiered(t)
	b.c.CreateTopic(jobTopic, 1, tieredtest.TopicConfig()...)
	p := b.Partition(jobTopic, 0)
	b.c.FindTxnCoordinator("x")
	txn := b.c.InitTxn("x", true)
	kafkatest.WantCode(t, "produce", txn.Write(12, jobTopic, 0, "aborted"), nil)
	kafkatest.WantCode(t, "abort", txn.End(false), nil)
	waittest.For(t, func() bool { return p.Log.LastStable() == 2 })
	leave := func(slice log.Slice) (size int, transactional bool, _ error) {
		if p.Log.LocalStart() == 0 {
			tieredtest.Fill(b.Broker, jobTopic, 2)
			tieredtest.AwaitLocalStart(b.Broker, jobTopic, 2)
		}
		return slice.Size, true, nil
	}
	out, err := wholelog.Waiting(t.Context(), p).Fetch(log.FetchRequest{
		Limit: log.ToLastStable, MinOne: true, Aborted: true, Trim: leave,
	})
	brokertest.Must(t, err)
	defer out.Release()
	if out.Size == 0 || len(out.Aborted) != 1 {
		t.Errorf("%d bytes come with the aborted transactions %v, want the record with its one", out.Size, out.Aborted)
	}
}
