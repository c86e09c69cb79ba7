package integration_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/coordinator/sharecoord/sharestate"
	"gregor/broker/internal/records/sharefetch/sharepartition"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/testkit/waittest"
	"gregor/log/batch"
)

const (
	gap     = sharepartition.Gap
	accept  = sharepartition.Accept
	release = sharepartition.Release
	reject  = sharepartition.Reject
	renew   = sharepartition.Renew
)

func TestOnlyBatchesWithAcquiredRecordsAreSent(t *testing.T) {
	j := startJobs(t)
	j.write("a b", "c d", "e f", "g h", "i j")
	a, b := j.worker("a"), j.worker("b")
	wantSent(t, a.fetch(atMost(5)), "0-5/1", "a b c d e f")
	wantSent(t, b.fetch(exactly(1)), "6-6/1", "g h")
	a.wantAck(nil, acks(0, 5, accept, release, accept, reject, release, accept))
	wantSent(t, b.fetch(), "1-1/2 4-4/2 7-7/1 8-9/1", "a b e f g h i j")
	b.wantFetch("", noWait, with(acks(1, 1, accept), acks(4, 4, accept), acks(6, 9, accept)))
	if got := j.storedStart(); got != 10 {
		t.Errorf("the stored start offset is %d", got)
	}
	if s := j.stats(); s.Sessions != 2 || s.Partitions != 1 || s.Delivered != 12 || s.Accepted != 9 ||
		s.Released != 2 || s.Rejected != 1 {
		t.Errorf("got %+v", s)
	}
}

// Batches of this size leave by sendfile, here as two ranges of one file.
func TestLargeBatches(t *testing.T) {
	j := startJobs(t)
	x, y, z := strings.Repeat("x", 50<<10), strings.Repeat("y", 50<<10), strings.Repeat("z", 50<<10)
	j.write(x, y, z)
	w := j.worker("a")
	wantSent(t, w.fetch(func(r *kmsg.ShareFetchRequest) { r.MaxBytes = 1 }), "0-0/1", x)
	wantSent(t, w.fetch(func(r *kmsg.ShareFetchRequest) { r.MaxBytes = 150 << 10 }), "1-1/1", y)
	w.wantAck(nil, acks(0, 0, release))
	wantSent(t, w.fetch(), "0-0/2 2-2/1", x+" "+z)
}

func TestLimitsCoverAllPartitionsInTurn(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, t.TempDir(), settings()...)
	j := create(b, b.Dial(), 3)
	w := j.worker("a")
	for p := range int32(3) { // loads the partition
		j.writeAt(p, kafkatest.NowMillis(), "a")
		w.fetch(partitions(p))
	}
	for p := range int32(3 * 2) {
		j.writeAt(p%3, kafkatest.NowMillis(), "b c")
	}
	w.wantFetch("1-2/1", atMost(2))
	w.wantFetch("1: 1-4/1 2: 1-1/1", exactly(5))
	w.wantFetch("2: 2-2/1", func(r *kmsg.ShareFetchRequest) { r.MaxBytes = 100 })
	w.wantFetch("2: 3-4/1", func(r *kmsg.ShareFetchRequest) {
		r.ForgottenTopicsData = []kmsg.ShareFetchRequestForgottenTopicsData{{TopicID: j.id, Partitions: []int32{0}}}
	})
	w.wantFetch("", noWait, partitions())
	w.close(acks(0, 0, accept))
	waittest.For(t, func() bool { return j.stats().Partitions == 0 }) // the response does not wait for the release
	j.worker("b").wantFetch("1-2/2 3-4/1")
}

func TestPartitionIsLoadedEvenIfTheResponseIsFull(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, t.TempDir(), settings()...)
	j := create(b, b.Dial(), 2)
	j.write("a", "b")
	j.worker("a").wantFetch("0-0/1", atMost(1))
	j.worker("b").wantFetch("1-1/1", atMost(1), partitions(0, 1))
	if got := j.stats().Partitions; got != 2 {
		t.Errorf("%d share partitions are loaded", got)
	}
}

func TestOffsetReset(t *testing.T) {
	j := startJobs(t)
	for _, age := range []time.Duration{3 * time.Hour, 2 * time.Hour, 30 * time.Minute} {
		j.writeAt(0, time.Now().Add(-age).UnixMilli(), "a b")
	}
	for i, c := range []struct {
		reset string
		want  int64
	}{{"earliest", 0}, {"by_duration:PT1H", 4}, {"by_duration:P9999D", 0}, {"by_duration:PT1M", 6}, {"latest", 6}} {
		j.configure("share.auto.offset.reset", c.reset)
		j.initialize(int32(2+i), sharestate.Unset)
		w := j.worker("a")
		w.fetch(noWait)
		waittest.For(t, func() bool { return j.storedStart() >= 0 })
		if got := j.storedStart(); got != c.want {
			t.Errorf("%s starts at %d, want %d", c.reset, got, c.want)
		}
		w.close()
		waittest.For(t, func() bool { return j.stats().Partitions == 0 })
	}
	// What arrives while the group is away is not skipped, although it has never acknowledged anything.
	j.write("c")
	j.worker("a").wantFetch("6-6/1")
}

func TestStartOffsetOutsideTheLog(t *testing.T) {
	j := startJobs(t)
	j.write("a b c", "d")
	kafkatest.Do[kmsg.Response](j.admin, 1, kafkatest.DeleteRecordsRequest(jobTopic, 0, 2))
	w := j.worker("a")
	w.wantFetch("2-3/1")
	w.close(acks(2, 3, accept))

	j.initialize(2, 6)
	waiting := j.worker("b").call().WantWaiting("the log ends at 4")
	j.write("e f g")
	wantResponse(t, waiting.Response(), "6-6/1")
}

func TestReadCommitted(t *testing.T) {
	j := startJobs(t, "log.roll.ms", "9000000000000") // the records are much older than their markers
	j.configure("share.isolation.level", "read_committed")
	j.admin.FindTxnCoordinator("first")
	first, second := j.admin.InitTxn("first", true), j.admin.InitTxn("second", true)
	write := func(p *kafkatest.TxnClient, values ...string) {
		t.Helper()
		kafkatest.WantCode(t, "write", p.Write(12, jobTopic, 0, values...), nil)
	}
	end := func(p *kafkatest.TxnClient, commit bool, logEnd int64) {
		t.Helper()
		kafkatest.WantCode(t, "end", p.End(commit), nil)
		waittest.For(t, func() bool { return j.Partition(jobTopic, 0).Log.HighWatermark() == logEnd })
	}
	write(first, "aborted", "aborted")
	write(second, "committed")
	end(second, true, 4)
	w := j.worker("a")
	waiting := w.call().WantWaiting("the first transaction is open")
	end(first, false, 5)
	wantResponse(t, waiting.Response(), "2-4/1")

	write(first, "committed")
	end(first, true, 7)
	write(first, "aborted")
	end(first, false, 9)
	w.wantFetch("5-6/1 8-8/1", with(acks(2, 4, accept, gap, gap)))
	w.close(acks(5, 6, accept, gap), acks(8, 8, gap))
	if got := j.storedStart(); got != 9 {
		t.Errorf("the stored start offset is %d", got)
	}

	j.configure("share.isolation.level", "read_uncommitted")
	j.initialize(2, 0)
	w.wantFetch("0-8/1")
}

func TestCompactedTopic(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, t.TempDir(), settings("log.cleaner.backoff.ms", "5")...)
	j := create(b, b.Dial(), 1, "cleanup.policy", "compact", "segment.ms", "1", "min.cleanable.dirty.ratio", "0")
	for i, words := range []string{"a", "b", "a", "c b", "d"} {
		j.writeAt(0, kafkatest.NowMillis()-time.Hour.Milliseconds()+int64(i)*60_000, words)
	}
	waittest.For(t, func() bool { return j.Partition(jobTopic, 0).Log.CleanBelow() == 5 })
	w := j.worker("a")
	var values []string
	for len(values) < 4 {
		p := w.fetch().Topics[0].Partitions[0]
		values = append(values, kafkatest.Values(t, p.Records, 0)...)
		for _, a := range p.AcquiredRecords {
			w.wantAck(nil, acks(a.FirstOffset, a.LastOffset, accept))
		}
	}
	if got := fmt.Sprint(values, j.storedStart()); got != "[a c b d] 6" {
		t.Errorf("got %s", got)
	}
}

func TestOldMessageFormatsAreSentAsStored(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, t.TempDir(), settings()...)
	j := create(b, b.Dial(), 1, "message.format.version", "0.10.0")
	for _, codec := range []batch.Codec{batch.None, batch.Gzip, batch.Gzip} {
		set := kafkatest.MessageSet(t, 1, codec, recordsOf("a b c", kafkatest.NowMillis())...)
		got := kafkatest.Do[*kmsg.ProduceResponse](j.admin, 2, kafkatest.ProduceRequest(jobTopic, 0, -1, set))
		kafkatest.WantCode(t, "produce", got.Topics[0].Partitions[0].ErrorCode, nil)
	}
	w := j.worker("a")
	want := func(acquired string, sent int, options ...option) {
		t.Helper()
		r := w.fetch(options...)
		wantResponse(t, r, acquired)
		if got := kafkatest.LegacyRecords(t, r.Topics[0].Partitions[0].Records, 1, 0); len(got) != sent {
			t.Fatalf("%s: the messages are %v, want %d", acquired, got, sent)
		}
	}
	want("0-1/1", 2, atMost(2))
	want("2-5/1", 4, atMost(2))
	w.wantAck(nil, acks(0, 5, accept, accept, accept, accept, release, accept))
	want("4-4/2 6-8/1", 6)
}

func TestDeadLetters(t *testing.T) {
	j := startJobs(t, "group.share.delivery.count.limit", "2")
	j.admin.CreateTopic("dlq.jobs", 1, "errors.deadletterqueue.group.enable", "true")
	j.configure("errors.deadletterqueue.topic.name", "dlq.jobs")
	j.configure("errors.deadletterqueue.copy.record.enable", "true")
	j.write("good rejected poison")
	w := j.worker("a")
	w.wantFetch("0-2/1")
	w.wantFetch("2-2/2", with(acks(0, 2, accept, reject, release)))
	w.close() // the last delivery fails, and nobody is left to keep the share partition loaded
	waittest.For(t, func() bool { return j.stats().Partitions == 0 })
	got := j.admin.CommittedValues("dlq.jobs", 0)
	if !slices.Equal(got, []string{"rejected", "poison"}) || j.storedStart() != 3 {
		t.Errorf("the dead letters are %v, and the start offset is %d", got, j.storedStart())
	}
}
