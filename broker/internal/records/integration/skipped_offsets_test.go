package integration_test

import (
	"fmt"
	"math"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/coordinator/sharecoord/sharestate"
	"gregor/broker/internal/records/sharefetch/sharepartition"
	"gregor/broker/internal/replication/lostend"
	"gregor/broker/internal/replication/wholelog"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/testkit/waittest"
	"gregor/log/batch"
	"gregor/log/vfs/faultfs"
)

// skipTo continues partition 0 at each of the offsets, as a restore does.
func (j *jobs) skipTo(offsets ...int64) {
	j.T.Helper()
	p := j.Partition(jobTopic, 0)
	epoch := p.Leadership().Epoch
	follower := p.Log.Follow(epoch)
	for _, next := range offsets {
		brokertest.Must(j.T, lostend.Pass(p.Log, follower, epoch, next))
	}
	brokertest.Must(j.T, p.Log.Lead(epoch, math.MaxInt64))
}

func TestQueuePassesSkippedOffsets(t *testing.T) {
	t.Parallel()
	for name, gaps := range map[string][]int64{
		"narrow":             {3},
		"of a restore":       {2_000_000},
		"wider than a batch": {1 << 30},
		"several":            {1 << 29, 2 << 29, 3 << 29, 4 << 29, 5 << 29},
	} {
		t.Run(name, func(t *testing.T) {
			j, next := startJobs(t), gaps[len(gaps)-1]
			j.write("a")
			j.skipTo(gaps...)
			slow, w := j.worker("slow"), j.worker("w")
			slow.wantFetch("0-0/1")
			w.wantFetch("", noWait)
			j.write("b")
			wantSent(t, w.fetch(exactly(1)), fmt.Sprintf("%d-%[1]d/1", next), "b")
			w.close(acks(next, next, sharepartition.Accept))
			slow.close(acks(0, 0, sharepartition.Accept))
			if got := j.storedStart(); got != next+1 {
				t.Errorf("the group starts at %d, want %d", got, next+1)
			}
			j.awaitLosses("[]")
		})
	}
}

func TestDeletedSkippedOffsetsAreNoLostJobs(t *testing.T) {
	j := startJobs(t)
	j.write("a")
	j.skipTo(2_000_000)
	j.write("b", "c")
	brokertest.Must(t, j.Partition(jobTopic, 0).Log.MoveStart(2_000_001))
	j.worker("w").wantFetch("2000001-2000001/1")
	j.awaitLosses("[{g jobs deleted 2}]")
}

func TestTrimFailsWhileAGapCannotBeRead(t *testing.T) {
	t.Parallel()
	b, disk := brokertest.StartWithoutCommitLog(t)
	j := &jobs{Broker: b, admin: b.Dial()}
	j.admin.CreateTopic(jobTopic, 1)
	j.write("a")
	heal := disk.Add(faultfs.Rule{Kind: faultfs.Read, Path: "00000000000000000001.log", Err: syscall.EIO})
	j.skipTo(2_000_000)
	wantTrim := func(response string, start int64) {
		t.Helper()
		got := deletedBy(j.admin, 1, kafkatest.DeleteRecordsRequest(jobTopic, 0, 2_000_000))
		if now := j.Partition(jobTopic, 0).Log.StartOffset(); got != response || now != start {
			t.Fatalf("the response is %q and the log starts at %d, want %q and %d", got, now, response, start)
		}
	}
	wantTrim(fmt.Sprint(kerr.KafkaStorageError.Code, " -1 "), 0)
	heal()
	wantTrim("0 2000000 ", 1)
}

// Release 0.5 handed out skipped offsets, and stored their failed deliveries.
func TestStoredDeliveriesOfSkippedOffsetsMakeNoDeadLetters(t *testing.T) {
	j := startJobs(t)
	j.admin.CreateTopic("dlq.jobs", 1, acceptKey, "true")
	j.configure(topicKey, "dlq.jobs")
	j.write("a")
	j.skipTo(2_000_000)
	j.write("b", "c")
	state := sharestate.State{StateEpoch: 1, Batches: []sharestate.Batch{
		{First: 0, Last: 99, State: sharestate.Archiving, DeliveryCount: 5},
		{First: 100, Last: 199, State: sharestate.Available, DeliveryCount: 5},
		{First: 200, Last: 32767, State: sharestate.Available, DeliveryCount: 4},
		{First: 1_999_990, Last: 2_000_000, State: sharestate.Archiving, DeliveryCount: 5},
	}}
	written := make(chan *kerr.Error, 1)
	j.store().Write(j.key(0), state, func(failure *kerr.Error) { written <- failure })
	if failure := <-written; failure != nil {
		t.Fatal(failure)
	}
	wantSent(t, j.worker("w").fetch(), "2000001-2000001/1", "c")
	waittest.For(t, func() bool { return j.storedStart() == 2_000_001 })
	wantLetters(t, read(t, j.admin, "dlq.jobs", 0), "0: 2000000:")
	j.awaitLosses("[]")
}

// wantBatches compares the last offsets of the batches in a response, followed by its high watermark.
func wantBatches(t testing.TB, r kmsg.Response, want string) {
	t.Helper()
	p := r.(*kmsg.FetchResponse).Topics[0].Partitions[0]
	kafkatest.WantCode(t, "fetch", p.ErrorCode, nil)
	var offsets []int64
	for rest := p.RecordBatches; ; {
		e, err := batch.ReadEntry(rest)
		if err != nil || e.Size > len(rest) {
			break
		}
		offsets = append(offsets, e.LastOffset)
		rest = rest[e.Size:]
	}
	if got := fmt.Sprint(offsets, " ", p.HighWatermark); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestFetchInsideSkippedOffsets(t *testing.T) {
	t.Parallel()
	const withheld, sent = "[] 500", "[3999999] 4000000"
	for _, c := range []struct {
		version      int16
		sessionEpoch int32
		idle         string
	}{{0, -1, withheld}, {3, -1, withheld}, {4, -1, withheld}, {5, -1, sent}, {10, -1, withheld}, {10, 0, sent}, {11, -1, sent}} {
		t.Run(fmt.Sprint(c.version, c.sessionEpoch), func(t *testing.T) {
			j := startJobs(t)
			j.write("a")
			j.skipTo(2_000_000, 4_000_000)
			fetch := func(version int16) *brokertest.Exchange {
				r := kafkatest.FetchRequest(jobTopic, 0, 500, 2*kafkatest.Timeout)
				r.SessionEpoch = c.sessionEpoch
				return j.Call(version, r)
			}
			wantBatches(t, fetch(12).Response(), "[1999999] 4000000")
			wantBatches(t, fetch(c.version).WantWaiting("for a record").Expire().Response(), c.idle)
			waiting := fetch(c.version).WantWaiting("for a record")
			j.write("b")
			wantBatches(t, waiting.Response(), "[4000000] 4000001")
		})
	}
}

func TestFetchEndsBeforeAnEmptyBatch(t *testing.T) {
	j := startJobs(t, "log.cleanup.policy", "compact", "log.cleaner.enable", "false")
	j.write("a", "b")
	j.skipTo(3, 4)
	j.write("c")
	for offset, want := range map[int64]string{0: "[0 1] 5", 2: "[4] 5"} {
		wantBatches(t, j.Call(10, kafkatest.FetchRequest(jobTopic, 0, offset, 0)).Response(), want)
	}
}

func TestTieredSkippedOffsets(t *testing.T) {
	t.Parallel()
	b := startTiered(t)
	j := create(b.Broker, b.c, 1, tieredTopic()...)
	j.write("a")
	j.skipTo(2_000_000, 4_000_000)
	j.write(strings.Repeat("b", 33500)) // exceeds local.retention.bytes
	l := wholelog.ForConsumer(j.Partition(jobTopic, 0))
	waittest.For(t, func() bool { return l.LocalStart() >= 2_000_000 })
	for _, version := range []int16{2, 4, 11} {
		r := kafkatest.FetchRequest(jobTopic, 0, 1, 2*kafkatest.Timeout)
		r.IsolationLevel = 1
		wantBatches(t, kafkatest.Do[kmsg.Response](b.c, version, r), "[4000000] 4000001")
	}
	w := j.worker("w")
	w.wantFetch("0-0/1")
	w.wantFetch("4000000-4000000/1")
}

// The group's start offset is within the log, because its first job is not finished.
func TestQueueThatIsAheadOfALostEndGetsNewJobs(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		dir := t.TempDir()
		b := brokertest.Start(t, dir, settings()...)
		admin := b.Dial()
		j := &jobs{b, admin, admin.CreateTopic(jobTopic, 1, "flush.messages", "1000").TopicID}
		j.startShareGroup()
		j.write("unfinished")
		size := j.Partition(jobTopic, 0).Log.Size()
		j.write("finished")
		w := j.worker("w")
		w.wantFetch("0-1/1")
		w.close(acks(1, 1, sharepartition.Accept))
		b.Kill()
		brokertest.Must(t, os.Truncate(filepath.Join(dir, jobTopic+"-0", "00000000000000000000.log"), size))

		j = open(brokertest.Start(t, dir, settings()...))
		waittest.For(t, func() bool { return j.Partition(jobTopic, 0).Leadership().IsLeader })
		if end := j.Partition(jobTopic, 0).Log.EndOffset(); end < 2 {
			t.Errorf("the next job gets offset %d, which the group has finished", end)
		}
	})
}

// trimTo wants a low watermark that tells the client that its request was met.
func (j *jobs) trimTo(offset, wantStart int64) {
	j.T.Helper()
	r := kafkatest.Do[*kmsg.DeleteRecordsResponse](j.admin, 0, kafkatest.DeleteRecordsRequest(jobTopic, 0, offset))
	got := r.Topics[0].Partitions[0]
	kafkatest.WantCode(j.T, "trim", got.ErrorCode, nil)
	if start := j.Partition(jobTopic, 0).Log.StartOffset(); start != wantStart || got.LowWatermark != offset {
		j.T.Errorf("after a trim to %d the log starts at %d, want %d; the low watermark is %d",
			offset, start, wantStart, got.LowWatermark)
	}
}

func TestTrimKeepsThePositionBeforeSkippedOffsets(t *testing.T) {
	t.Parallel()
	for _, tiered := range []bool{false, true} {
		t.Run(fmt.Sprint("tiered=", tiered), func(t *testing.T) {
			b := startTiered(t)
			var config []string
			if tiered {
				config = tieredTopic()
			}
			j := create(b.Broker, b.c, 1, config...)
			j.write("a")
			j.skipTo(2_000_000, 4_000_000)
			for range 3 {
				j.write(strings.Repeat("b", 33500))
			}
			l := wholelog.ForConsumer(j.Partition(jobTopic, 0))
			waittest.For(t, func() bool { return !tiered || l.LocalStart() > 4_000_000 })
			fetch := func(version int16, offset int64) kmsg.FetchResponseTopicPartition {
				r := kafkatest.FetchRequest(jobTopic, 0, offset, 2*kafkatest.Timeout)
				return kafkatest.Do[*kmsg.FetchResponse](b.c, version, r).Topics[0].Partitions[0]
			}
			for _, offset := range []int64{500, 2_000_000, 4_000_000} {
				j.trimTo(offset, 1)
			}
			for _, version := range []int16{0, 2, 4, 11, 12} {
				kafkatest.WantCode(t, "fetch of the trimmed record", fetch(version, 0).ErrorCode, kerr.OffsetOutOfRange)
				got := fetch(version, 1)
				if kafkatest.WantCode(t, "fetch after it", got.ErrorCode, nil); len(got.RecordBatches) == 0 {
					t.Errorf("version %d gets nothing", version)
				}
			}
			j.trimTo(4_000_001, 4_000_001)
		})
	}
}

// The restore of a topic skips the offsets below the start of the original, which did have records.
func TestRestoredTopicGetsTheStartOfItsOriginal(t *testing.T) {
	j := startJobs(t)
	j.skipTo(2_000_000)
	j.SetTopicConfig(jobTopic, "gregor.restoring", "true")
	j.trimTo(2_000_000, 2_000_000)
}
