package integration_test

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/broker/internal/testkit/tieredtest"
	"gregor/broker/internal/testkit/virtualtime"
	"gregor/internal/problem"
	"gregor/log/batch"
	"gregor/log/vfs/faultfs"
)

// A record arrives between reading the end and trimming to it, as under a steady load.
func TestTrimsEverySecondRollOnceAMinuteAndCopyNothing(t *testing.T) {
	if !virtualtime.Available {
		t.Skip("it would take ten minutes on the real clock")
	}
	brokertest.Run(t, func(t testing.TB) {
		const minutes = 5
		dir := t.TempDir()
		b, faults := brokertest.StartFaulty(t, dir)
		c := b.Dial()
		c.CreateTopic("t", 1)
		var rolls, copies atomic.Int32
		faults.Observe(func(op faultfs.Op) {
			switch {
			case op.Kind != faultfs.Create || filepath.Base(filepath.Dir(op.Name)) != "t-0":
			case strings.HasSuffix(op.Name, ".log"):
				rolls.Add(1)
			case strings.HasSuffix(op.Name, ".log.cleaned"):
				copies.Add(1)
			}
		})
		produce := func(value string) int64 {
			return c.Produce("t", 0, kafkatest.Batch(t, batch.None, kafkatest.NewRecord("", value, kafkatest.NowMillis()))).BaseOffset
		}
		trim := func(before int64) {
			kafkatest.Do[*kmsg.DeleteRecordsResponse](c, 2, kafkatest.DeleteRecordsRequest("t", 0, before))
		}
		for range minutes * 60 {
			c.Conn.SetDeadline(time.Now().Add(kafkatest.Timeout))
			trim(produce("secret"))
			time.Sleep(time.Second)
		}
		synctest.Wait()
		if rolls.Load() < minutes-1 || rolls.Load() > minutes || copies.Load() > 0 {
			t.Errorf("%d rolls and %d copies in %d minutes", rolls.Load(), copies.Load(), minutes)
		}
		trim(produce("kept"))
		time.Sleep(erasedAfterDeletion)
		for path, content := range readFiles(t, dir) {
			if bytes.Contains(content, []byte("secret")) {
				t.Errorf("%s still has trimmed records", path)
			}
		}
		start := b.Partition("t", 0).Log.StartOffset()
		if got := kafkatest.Values(t, b.Dial().Fetch("t", 0, start, 0).RecordBatches, start); len(got) != 1 || copies.Load() != 1 {
			t.Errorf("the topic has %q after %d copies", got, copies.Load())
		}
	})
}

// produceValues writes one batch, whose records have the given age.
func produceValues(b *brokertest.Broker, topic string, codec batch.Codec, age time.Duration, values ...string) {
	var records []kafkatest.Record
	for _, value := range values {
		records = append(records, kafkatest.NewRecord("", value, time.Now().Add(-age).UnixMilli()))
	}
	c := b.Dial()
	defer c.Conn.Close()
	kafkatest.WantCode(b.T, "produce", c.Produce(topic, 0, kafkatest.Batch(b.T, codec, records...)).ErrorCode, nil)
}

func trimTo(b *brokertest.Broker, topic string, before int64) {
	c := b.Dial()
	defer c.Conn.Close()
	got := kafkatest.Do[*kmsg.DeleteRecordsResponse](c, 2, kafkatest.DeleteRecordsRequest(topic, 0, before))
	kafkatest.WantCode(b.T, "trim", got.Topics[0].Partitions[0].ErrorCode, nil)
}

// wantSent compares all that a fetch from the log start sends, including what a client would drop.
func wantSent(b *brokertest.Broker, topic string, want ...string) {
	b.T.Helper()
	start := b.Partition(topic, 0).Log.StartOffset()
	sent := b.Dial().Fetch(topic, 0, start, time.Minute).RecordBatches
	if got := kafkatest.Values(b.T, sent, 0); !slices.Equal(got, want) {
		b.T.Errorf("node %d sends %q of %s, want %q", b.NodeID(), got, topic, want)
	}
}

// countCopies counts the segments that a broker writes again.
func countCopies(faults *faultfs.FS) *atomic.Int32 {
	copies := new(atomic.Int32)
	faults.Observe(func(op faultfs.Op) {
		if op.Kind == faultfs.Create && strings.HasSuffix(op.Name, ".log.cleaned") {
			copies.Add(1)
		}
	})
	return copies
}

func TestTrimInsideABatchIsErasedEverywhere(t *testing.T) {
	onVirtualTime(t, func(t testing.TB) {
		s := newErasureSite(t, true)
		for _, topic := range []string{"plain", "tiered"} {
			s.cluster.CreateTopic(topic, []int32{0, 1, 2}, "remote.storage.enable", fmt.Sprint(topic == "tiered"))
			produceValues(s.leader(topic), topic, batch.None, 0, markerOf(topic), "kept")
		}
		s.awaitCopy("plain", s.store, s.store)
		tieredtest.Roll(s.leader("tiered"), "tiered")
		s.awaitCopy("tiered", ".log", s.store)
		s.cluster.Brokers[2].Kill()
		for _, topic := range []string{"plain", "tiered"} {
			trimTo(s.cluster.WaitForISR(topic, 0, 0, 1), topic, 1)
			wantSent(s.leader(topic), topic, "kept")
		}
		brokertest.Must(t, os.RemoveAll(filepath.Join(s.cluster.Dirs[2], "plain-0"))) // it fetches from the log start
		s.cluster.Start(2)
		time.Sleep(erasedAfterDeletion)
		s.wantErased("five minutes after the trim", s.cluster.Dirs, "plain", "tiered")

		// The backup and the store know the batch as it was, and a new leader is compared with them.
		s.cluster.WaitForISR("plain", 0, 0, 1, 2)
		s.cluster.Brokers[0].Stop()
		s.cluster.Start(0)
		for _, topic := range []string{"plain", "tiered"} {
			leader := s.cluster.WaitForISR(topic, 0, 0, 1, 2)
			wantSent(leader, topic, "kept")
			produceValues(leader, topic, batch.None, 0, markerOf("after-"+topic))
			tieredtest.Roll(leader, topic)
		}
		s.awaitCopy("after-plain", s.store, s.store)
		s.awaitCopy("after-tiered", ".log", s.store)
		s.eraseBackup()
		s.wantErased("after the step for the backup", []string{s.store}, "plain")
		logged, err := os.ReadFile(filepath.Join(s.logs, "output"))
		brokertest.Must(t, err)
		for line := range strings.Lines(string(logged)) {
			isExpected := strings.Contains(line, "level=INFO") || strings.Contains(line, "dangerous setting")
			if !isExpected && regexp.MustCompile(`trimmed|backup|the store`).MatchString(line) {
				t.Errorf("unexpected: %s", line)
			}
		}
	})
}

// The trim closes the segment, so its upload comes before the log has cut the batch.
func TestTrimmedRecordsAreNotUploaded(t *testing.T) {
	onVirtualTime(t, func(t testing.TB) {
		s := newErasureSite(t, false)
		s.cluster.CreateTopic("t", []int32{0, 1, 2}, tieredtest.TopicConfig()...)
		b := s.cluster.WaitForISR("t", 0, 0, 1, 2)
		produceValues(b, "t", batch.None, 0, markerOf("t"), "kept")
		trimTo(b, "t", 1)
		elapse(erasedAfterDeletion)
		s.wantErased("five minutes after the trim", append([]string{s.store}, s.cluster.Dirs...), "t")
		produceValues(b, "t", batch.None, 0, "local")
		elapse(erasedAfterExpiry)
		tieredtest.AwaitLocalStart(b, "t", 2)
		wantSent(b, "t", "kept")
	})
}

func TestTrimInsideARemoteBatchIsNotSent(t *testing.T) {
	onVirtualTime(t, func(t testing.TB) {
		s := newErasureSite(t, false)
		s.cluster.CreateTopic("t", []int32{0}, tieredtest.TopicConfig()...)
		b := s.leader("t")
		produceValues(b, "t", batch.Zstd, 0, "secret", "kept")
		tieredtest.Roll(b, "t")
		produceValues(b, "t", batch.None, 0, "local")
		elapse(erasedAfterExpiry)
		tieredtest.AwaitLocalStart(b, "t", 2)
		trimTo(b, "t", 1)
		wantSent(b, "t", "kept")
	})
}

// The backup would otherwise store the batch again before the log has cut it, and take that pack for a clean one.
func TestBackupLeavesOutWhatTheLogHasYetToErase(t *testing.T) {
	onVirtualTime(t, func(t testing.TB) {
		s := newErasureSite(t, true)
		s.cluster.CreateTopic("t", []int32{0})
		produceValues(s.leader("t"), "t", batch.None, 0, markerOf("t"), "kept")
		s.awaitCopy("t", s.store, s.store)
		trimTo(s.leader("t"), "t", 1)
		s.eraseBackup()
		s.wantErased("when the backup says so", []string{s.store}, "t")
	})
}

func TestRestartForgetsNoTrim(t *testing.T) {
	onVirtualTime(t, func(t testing.TB) {
		dir := t.TempDir()
		b := brokertest.Start(t, dir)
		b.Dial().CreateTopic("t", 1)
		produceValues(b, "t", batch.None, 0, markerOf("t"))
		for range 20 {
			produceValues(b, "t", batch.None, 0, strings.Repeat("v", 900<<10))
		}
		trimTo(b, "t", 1)
		elapse(10 * time.Second) // the segment is closed
		b.Kill()
		brokertest.Start(t, dir)
		elapse(erasedAfterDeletion)
		if found := filesWithMarker(readFiles(t, dir), "t"); len(found) > 0 {
			t.Errorf("the trimmed record is still in %v", found)
		}
	})
}

func TestTrimsOfAConsumerThatIsBehindCauseBoundedWork(t *testing.T) {
	onVirtualTime(t, func(t testing.TB) {
		const minutes = 10
		b, faults := brokertest.StartFaulty(t, t.TempDir())
		copies := countCopies(faults)
		b.Dial().CreateTopic("t", 1)
		produceValues(b, "t", batch.None, 0, slices.Repeat([]string{"v"}, 1000)...)
		for i := range int64(minutes * 6) {
			trimTo(b, "t", i+1)
			elapse(10 * time.Second)
		}
		if n := copies.Load(); n < minutes/2-1 || n > minutes/2 {
			t.Errorf("%d copies in %d minutes", n, minutes)
		}
	})
}

func TestCopiesKeepToTheBudgetOfTheirDisk(t *testing.T) {
	onVirtualTime(t, func(t testing.TB) {
		const partitions, perRound = 100, 5 * 16 / 2 // 5 seconds at 16 MiB/s, and a copy counts as 2 MiB
		b, faults := brokertest.StartFaulty(t, t.TempDir())
		copies := countCopies(faults)
		c := b.Dial()
		c.CreateTopic("t", partitions)
		request := kafkatest.DeleteRecordsRequest("t", 0, 1)
		first := request.Topics[0].Partitions[0]
		request.Topics[0].Partitions = nil
		record := kafkatest.NewRecord("", "v", kafkatest.NowMillis())
		for first.Partition = range int32(partitions) {
			c.Produce("t", first.Partition, kafkatest.Batch(t, batch.None, record, record))
			request.Topics[0].Partitions = append(request.Topics[0].Partitions, first)
		}
		kafkatest.Do[*kmsg.DeleteRecordsResponse](c, 2, request)
		var most, before int32
		for range erasedAfterDeletion / time.Second {
			elapse(time.Second)
			most, before = max(most, copies.Load()-before), copies.Load()
		}
		if most > perRound || copies.Load() != partitions {
			t.Errorf("%d copies, of which %d came at once", copies.Load(), most)
		}
	})
}

// The leader's segments end where the followers' do not.
func TestFollowersTellATrimFromRetention(t *testing.T) {
	for name, limit := range map[string][]string{
		"by age":  {"retention.ms", millis(time.Hour)},
		"by size": {"retention.bytes", "100"},
	} {
		t.Run(name, func(t *testing.T) {
			onVirtualTime(t, func(t testing.TB) {
				s := newErasureSite(t, false)
				s.cluster.CreateTopic("t", []int32{0, 1, 2}, limit...)
				leader := s.cluster.WaitForISR("t", 0, 0, 1, 2)
				produceValues(leader, "t", batch.None, 2*time.Hour, markerOf("expired"))
				brokertest.Must(t, leader.Partition("t", 0).Log.Roll(0))
				produceValues(leader, "t", batch.None, 2*time.Hour, markerOf("trimmed"))
				produceValues(leader, "t", batch.None, 0, strings.Repeat("v", 200))
				elapse(15 * time.Minute)
				for _, b := range s.cluster.Brokers {
					l := b.Partition("t", 0).Log
					if _, hasExpired, _ := l.Trimmed(); l.StartOffset() != 1 || hasExpired == (b == leader) {
						t.Errorf("node %d starts at %d, and has the expired record: %v", b.NodeID(), l.StartOffset(), hasExpired)
					}
				}
				trimTo(leader, "t", 2)
				s.cluster.Brokers[2].Kill()
				s.cluster.Start(2)
				elapse(erasedAfterDeletion)
				s.wantErased("five minutes after the trim", s.cluster.Dirs, "expired", "trimmed")
			})
		})
	}
}

func TestHealthReportsAnErasureThatIsOverdue(t *testing.T) {
	onVirtualTime(t, func(t testing.TB) {
		b := brokertest.StartReplicated(t, broker.Config{}, "replica.lag.time.max.ms", millis(time.Hour))
		b.Write("secret", "kept")
		b.Commit(2)
		b.Write("uncommitted")
		brokertest.Must(t, b.Partition().Log.MoveStart(1))
		elapse(2 * time.Minute)
		b.AwaitUnstuck(problem.RetentionStalled)
		elapse(3 * time.Minute)
		b.AwaitStuck(problem.RetentionStalled, "it waits until the records below offset 3 are committed")
		b.Commit(3)
		elapse(2 * time.Minute)
		b.AwaitUnstuck(problem.RetentionStalled)
		if s, found, err := b.Partition().Log.Trimmed(); found || err != nil {
			t.Errorf("segment %+v still has trimmed records, error %v", s, err)
		}
	})
}
