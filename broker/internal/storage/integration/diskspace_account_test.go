package integration_test

import (
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/health"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/broker/internal/testkit/virtualtime"
	"gregor/internal/problem"
	"gregor/internal/spill"
	"gregor/internal/testkit/seedtest"
	"gregor/internal/testkit/waittest"
	"gregor/log/batch"
	"gregor/log/logdir"
)

// onVirtualTime is brokertest.Run for tests that wait for the minutes between the visits of a trim.
func onVirtualTime(t *testing.T, test func(testing.TB)) {
	if !virtualtime.Available {
		t.Skip("it would take minutes on the real clock")
	}
	brokertest.Run(t, test)
}

// elapse lets virtual time pass, and the broker finish what became due.
func elapse(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

// put writes one old record of about a percent of the smallDisk, whose value begins with a marker.
func (f *fixture) put(topic, key, marker string) {
	f.T.Helper()
	c := f.Dial()
	defer c.Conn.Close()
	old := time.Now().Add(-2 * time.Hour).UnixMilli()
	r := kafkatest.NewRecord(key, marker+strings.Repeat("v", percent), old)
	kafkatest.WantCode(f.T, "produce to "+topic, c.Produce(topic, 0, kafkatest.Batch(f.T, batch.None, r)).ErrorCode, nil)
}

// fillForTrim creates a topic with one segment. The records below an offset have a marker.
func (f *fixture) fillForTrim(topic string, records, marked int) {
	f.T.Helper()
	f.Dial().CreateTopic(topic, 1)
	for i := range records {
		if i < marked {
			f.put(topic, "k", markerOf(topic))
		} else {
			f.put(topic, "k", "")
		}
	}
}

func (f *fixture) trim(topic string, before int) {
	f.T.Helper()
	request := kafkatest.DeleteRecordsRequest(topic, 0, int64(before))
	got := kafkatest.Do[*kmsg.DeleteRecordsResponse](f.Dial(), 2, request)
	kafkatest.WantCode(f.T, "trim of "+topic, got.Topics[0].Partitions[0].ErrorCode, nil)
}

// erased ignores the files that wait for file.delete.delay.ms.
func (f *fixture) erased(topic string) bool {
	found := filesWithMarker(readFiles(f.T, filepath.Join(f.dir, topic+"-0")), topic)
	return !slices.ContainsFunc(found, func(path string) bool { return filepath.Ext(path) != ".deleted" })
}

func (f *fixture) problems() string {
	return fmt.Sprint(brokertest.Part[*health.Checks](f.Broker).Problems())
}

// tightScene is a small disk with topics that the broker has to rewrite.
type tightScene struct {
	*fixture
	random  *rand.Rand
	trimmed map[string]int // the offset before which each topic is trimmed
	latest  map[string]string
	actions []func()
}

// newTightScene draws a disk and topics. Their records stay below every watermark, even with those that follow.
func newTightScene(t testing.TB, random *rand.Rand) *tightScene {
	pick := func(values ...int) int { return values[random.IntN(len(values))] }
	percents, deleteAt := pick(200, 400, 800), pick(0, 70, 85)
	s := &tightScene{random: random, trimmed: map[string]int{}, latest: map[string]string{}}
	s.fixture = &fixture{disk: newDiskOf(int64(percents) * percent), dir: t.TempDir()}
	s.start(t, deleteKey, fmt.Sprint(deleteAt), "log.segment.delete.delay.ms", fmt.Sprint(pick(0, 60_000, 3_600_000)),
		"log.cleaner.threads", fmt.Sprint(pick(1, 2)))
	limit := deleteAt
	if deleteAt == 0 {
		limit = 97
	}
	records := percents * (limit - pick(6, 15, 30)) / 100
	share := func() int {
		n := 2 + random.IntN(records/2)
		records -= n
		return n
	}
	for i := range 1 + random.IntN(3) {
		s.addTrimmed(fmt.Sprint("trimmed", i), share())
	}
	s.addCompacted(share(), pick(50_000, 400_000, 5_000_000))
	s.fillForTrim("deleted", records/2, 0)
	s.actions = append(s.actions, func() { s.DeleteTopic("deleted") })
	segmented(s.Dial(), "bystander", slices.Repeat([]time.Duration{9}, records/2))
	t.Logf("disk of %d percents, %s=%d, trims %v", percents, deleteKey, deleteAt, s.trimmed)
	return s
}

func (s *tightScene) addTrimmed(topic string, records int) {
	before := 1 + s.random.IntN(records)
	s.fillForTrim(topic, records, before)
	s.trimmed[topic] = before
	s.actions = append(s.actions, func() { s.trim(topic, before) })
}

func (s *tightScene) addCompacted(records, segmentBytes int) {
	s.Dial().CreateTopic("compacted", 1, "segment.bytes", fmt.Sprint(segmentBytes))
	keys := 1 + s.random.IntN(records)
	for i := range records {
		key := fmt.Sprint(s.random.IntN(keys))
		s.latest[key] = fmt.Sprintf("<%d>", i)
		s.put("compacted", key, s.latest[key])
	}
	s.actions = append(s.actions, func() {
		s.SetTopicConfig("compacted", "segment.bytes", fmt.Sprint(segmentBytes), "cleanup.policy", "compact",
			"max.compaction.lag.ms", "1000")
	})
}

func (s *tightScene) check() {
	t := s.T
	if start := logStart(s.Broker, "bystander"); start != 0 {
		t.Errorf("%d records of the bystander were deleted", start)
	}
	for topic, before := range s.trimmed {
		if start := logStart(s.Broker, topic); start != int64(before) {
			t.Errorf("%s starts at %d after a trim before %d", topic, start, before)
		}
		if !s.erased(topic) && !strings.Contains(s.problems(), "waits for room") {
			t.Errorf("%s is not erased, and health reports only %s", topic, s.problems())
		}
	}
	values := strings.Join(s.Dial().CommittedValues("compacted", 0), "")
	for key, marker := range s.latest {
		if !strings.Contains(values, marker) {
			t.Errorf("the latest value of key %s is gone", key)
		}
	}
	s.disk.mu.Lock()
	defer s.disk.mu.Unlock()
	if stop := s.disk.total * 3 / 100; s.disk.least < stop {
		t.Errorf("the disk had %d bytes free, and producers stop at %d", s.disk.least, stop)
	}
}

func TestOwnWorkCostsNoProducerAndNoRecord(t *testing.T) {
	if !virtualtime.Available {
		t.Skip("each seed would take minutes on the real clock")
	}
	for seed := range seedtest.RangeShort(t, 12, 3) {
		brokertest.Subtest(t, fmt.Sprint(seed), func(t testing.TB) {
			s := newTightScene(t, seedtest.New(seed))
			s.random.Shuffle(len(s.actions), func(i, j int) { s.actions[i], s.actions[j] = s.actions[j], s.actions[i] })
			c := s.Dial()
			c.CreateTopic("live", 1)
			produceFor := func(d time.Duration) {
				for range d / (2 * time.Second) {
					c.Conn.SetDeadline(time.Now().Add(kafkatest.Timeout))
					small := kafkatest.Batch(t, batch.None, kafkatest.NewRecord("", "v", kafkatest.NowMillis()))
					kafkatest.WantCode(t, "produce", c.Produce("live", 0, small).ErrorCode, nil)
					elapse(2 * time.Second)
				}
			}
			for _, act := range s.actions {
				act()
				produceFor(time.Duration(s.random.IntN(3)) * 10 * time.Second)
			}
			produceFor(erasedAfterDeletion)
			s.check()
		})
	}
}

func TestAnErasureWaitsForRoomAndIsNamed(t *testing.T) {
	onVirtualTime(t, func(t testing.TB) {
		f := start(t)
		f.fillForTrim("big", 50, 5)
		f.fillForTrim("other", 20, 0)
		f.trim("big", 5)
		elapse(3 * time.Minute)
		f.AwaitStuck(problem.RetentionStalled, "topic big partition 0: removing the records below offset 5: it waits for "+
			"room: it needs up to 444 KiB")
		f.put("other", "k", "")

		f.DeleteTopic("other") // the advice
		elapse(erasedAfterDeletion)
		f.AwaitUnstuck(problem.RetentionStalled)
		if !f.erased("big") {
			t.Error("the trimmed records are still on the disk")
		}
	})
}

func TestEachRewriteMakesRoomForTheNext(t *testing.T) {
	onVirtualTime(t, func(t testing.TB) {
		f := start(t, "log.segment.delete.delay.ms", "3600000")
		topics := strings.Fields("a b c d e f g h")
		for _, topic := range topics {
			f.fillForTrim(topic, 10, 1)
		}
		for _, topic := range topics {
			f.trim(topic, 1)
		}
		elapse(90 * time.Second)
		f.wantLog(len(topics), "trimmed records removed")
		f.wantLog(0, "waits for room")
	})
}

func TestRewritesFreeADiskThatRejectsProducers(t *testing.T) {
	for name, free := range map[string]func(*fixture){
		"trim":       func(f *fixture) { f.trim("a", 29) },
		"compaction": func(f *fixture) { f.SetTopicConfig("a", "cleanup.policy", "compact", "max.compaction.lag.ms", "1") },
	} {
		brokertest.Subtest(t, name, func(t testing.TB) {
			f := start(t, "log.cleaner.backoff.ms", "100", "log.segment.delete.delay.ms", "3600000")
			f.fillForTrim("a", 30, 0)
			f.fill(972)
			wantRejected(f.Dial(), "a")
			began := time.Now()
			free(f)
			waittest.For(t, func() bool { return f.guard().LastStop(f.dir) == nil })
			if took := time.Since(began); virtualtime.Available && took > 10*time.Second {
				t.Errorf("producers waited for %v", took)
			}
		})
	}
}

func TestDeletedFilesGoBeforeRecordsAndProducers(t *testing.T) {
	for _, deleteAt := range []string{"0", "85"} {
		brokertest.Subtest(t, deleteAt, func(t testing.TB) {
			f := start(t, deleteKey, deleteAt, "log.segment.delete.delay.ms", "3600000")
			segmented(f.Dial(), "expired", slices.Repeat([]time.Duration{9}, 30))
			f.fillForTrim("deleted", 30, 0)
			f.trim("expired", 30)
			f.DeleteTopic("deleted")
			waittest.For(t, func() bool { return f.CountFiles("expired-0", ".log.deleted") >= 29 })
			c := f.Dial()
			segmented(c, "new", nil)
			for range 80 {
				write(c, "new", 9)
				brokertest.Settle(t)
			}
			f.wantStarts("[0]", "new")
		})
	}
}

func TestTrimmedAndExpiredRecordsGoBeforeOthers(t *testing.T) {
	for name, giveUp := range map[string]func(*fixture){
		"a trim to the end":       func(f *fixture) { f.trim("unwanted", 40) },
		"a trim inside a segment": func(f *fixture) { f.trim("unwanted", 35) },
		"retention":               func(*fixture) { elapse(time.Hour) },
	} {
		t.Run(name, func(t *testing.T) {
			onVirtualTime(t, func(t testing.TB) {
				f := start(t, deleteKey, "85", "log.retention.check.interval.ms", "86400000")
				segmented(f.Dial(), "bystander", slices.Repeat([]time.Duration{9}, 30))
				f.fillForTrim("unwanted", 40, 0)
				f.SetTopicConfig("unwanted", "retention.ms", millis(150*time.Minute))
				elapse(time.Minute)
				giveUp(f)
				f.Dial().CreateTopic("new", 1)
				for range 30 {
					f.put("new", "k", "")
					elapse(100 * time.Millisecond)
				}
				f.wantStarts("[0]", "bystander")
			})
		})
	}
}

func TestTinyTrimsDoNotHoldUpAnEarlyDeletion(t *testing.T) {
	onVirtualTime(t, func(t testing.TB) {
		f := &fixture{disk: newDiskOf(1000 * percent), dir: t.TempDir()}
		f.start(t, deleteKey, "85")
		c := f.Dial()
		segmented(c, "ring", slices.Repeat([]time.Duration{9}, 60))
		c.CreateTopic("tiny", 1)
		for range 3 {
			c.Produce("tiny", 0, kafkatest.Batch(t, batch.None, kafkatest.NewRecord("", "v", kafkatest.NowMillis())))
		}
		f.trim("tiny", 2)
		f.guard().Stop()
		f.fill(855)
		f.wantStarts("[35]", "ring")
		f.wantLog(0, "trimmed records removed")
	})
}

func TestCompactionPassesASegmentThatItWouldNotChange(t *testing.T) {
	onVirtualTime(t, func(t testing.TB) {
		f := start(t)
		f.Dial().CreateTopic("a", 1, "segment.bytes", "305000")
		for i := range 30 {
			f.put("a", fmt.Sprint(i), "")
		}
		for range 55 {
			f.put("a", "garbage", "")
		}
		f.SetTopicConfig("a", "segment.bytes", "305000", "cleanup.policy", "compact", "max.compaction.lag.ms", "1")
		elapse(time.Minute)
		if got := len(f.Dial().CommittedValues("a", 0)); got != 31 {
			t.Errorf("the topic has %d records, want 31; health reports %s", got, f.problems())
		}
	})
}

func TestReplacedBuffersDoNotPostponeDeletion(t *testing.T) {
	t.Parallel()
	f := start(t, deleteKey, "80")
	f.guard().Stop()
	segmented(f.Dial(), "a", slices.Repeat([]time.Duration{9}, 16))
	area := &spill.Area{}
	area.Follow(brokertest.Part[*logdir.Set](f.Broker), f.guard())
	for range 20 {
		buffer, err := area.Allocate(5 * percent)
		brokertest.Must(t, err)
		buffer.Free()
	}
	f.fill(805)
	f.wantStarts("[4]", "a")
}

func TestAMoveWaitsForRoom(t *testing.T) {
	onVirtualTime(t, func(t testing.TB) {
		f := &fixture{disk: newDisk(), dir: t.TempDir()}
		dirs := []string{f.dir, t.TempDir()}
		f.start(t, "log.dirs", strings.Join(dirs, ","), deleteKey, "80")
		f.fillForTrim("moved", 30, 0)
		segmented(f.Dial(), "resident", slices.Repeat([]time.Duration{9}, 60))
		dirOf := func(topic string) string { return filepath.Dir(f.Partition(topic, 0).Log.Dir()) }
		target := dirOf("resident")
		r := kmsg.NewPtrAlterReplicaLogDirsRequest()
		r.Dirs = []kmsg.AlterReplicaLogDirsRequestDir{{
			Dir: target, Topics: []kmsg.AlterReplicaLogDirsRequestDirTopic{{Topic: "moved", Partitions: []int32{0}}},
		}}
		got := kafkatest.Do[*kmsg.AlterReplicaLogDirsResponse](f.Dial(), 2, r)
		kafkatest.WantCode(t, "move", got.Topics[0].Partitions[0].ErrorCode, nil)
		f.AwaitStuck(problem.JobStalled, "moved-0: it waits for room: it needs up to 295 KiB")
		f.wantStarts("[0]", "resident")

		f.DeleteTopic("resident")
		waittest.For(t, func() bool { return dirOf("moved") == target })
		f.AwaitUnstuck(problem.JobStalled)
	})
}

func TestAnArchiveOnTheSameDiskWaitsForRoom(t *testing.T) {
	onVirtualTime(t, func(t testing.TB) {
		f := &fixture{disk: newDisk(), dir: t.TempDir()}
		folder := t.TempDir()
		f.disk.beside = folder
		f.start(t, "gregor.archive.dir", folder, "gregor.archive.compression", "none",
			"log.retention.check.interval.ms", "5000")
		f.fillForTrim("a", 40, 0)
		f.fillForTrim("other", 40, 0)
		f.SetTopicConfig("a", "gregor.archive", "true", "retention.ms", "1")
		elapse(2 * time.Minute)
		f.AwaitStuck(problem.ArchiveStalled, "it waits for room: it needs up to 393 KiB")
		f.put("other", "k", "")

		f.DeleteTopic("other")
		awaitStart(f.Broker, "a", 40)
	})
}

func TestABackupOnTheSameDiskWaitsForRoom(t *testing.T) {
	onVirtualTime(t, func(t testing.TB) {
		f := &fixture{disk: newDisk(), dir: t.TempDir()}
		folder := t.TempDir()
		f.disk.beside = folder
		f.start(t, "gregor.remote.url", "file://"+folder, "gregor.remote.backup", "true")
		f.fill(800)
		f.Dial().CreateTopic("a", 1)
		large := kafkatest.NewRecord("", markerOf("a")+strings.Repeat("v", 10*percent), kafkatest.NowMillis())
		kafkatest.WantCode(t, "produce", f.Dial().Produce("a", 0, kafkatest.Batch(t, batch.None, large)).ErrorCode, nil)
		stored := func() bool { return len(filesWithMarker(readFiles(t, folder), "a")) > 0 }
		elapse(5 * time.Minute)
		if stored() || !strings.Contains(f.problems(), "waits for room") {
			t.Errorf("stored: %v; health reports %s", stored(), f.problems())
		}
		f.fill(300)
		elapse(5 * time.Minute)
		if !stored() {
			t.Errorf("the backup lacks the records; health reports %s", f.problems())
		}
	})
}

func TestARestoreFromTheArchiveWaitsForRoom(t *testing.T) {
	t.Parallel()
	f := start(t, deleteKey, "80")
	c := f.Dial()
	c.CreateTopic("a", 1)
	f.SetTopicConfig("a", "gregor.restoring", "true")
	f.fill(795)
	got := c.Produce("a", 0, kafkatest.Batch(t, batch.None, record(0)))
	kafkatest.WantCode(t, "restore", got.ErrorCode, kerr.KafkaStorageError)
	if text := kafkatest.Text(got.ErrorMessage); !strings.Contains(text, "the restore waits for room") {
		t.Errorf("message: %s", text)
	}
}

// The copy takes 2 percent of the disk, which stops producers when 3 percent are left.
func TestRewriteBorrowsWhatItFrees(t *testing.T) {
	for name, free := range map[string]func(*fixture){
		"trim":       func(f *fixture) { f.trim("a", 26) },
		"compaction": func(f *fixture) { f.SetTopicConfig("a", "cleanup.policy", "compact", "max.compaction.lag.ms", "1") },
	} {
		for _, permille := range []int64{960, 972} {
			t.Run(fmt.Sprint(name, permille), func(t *testing.T) {
				onVirtualTime(t, func(t testing.TB) {
					f := &fixture{disk: newDiskOf(200 * percent), dir: t.TempDir()}
					f.start(t)
					f.Dial().CreateTopic("a", 1)
					for i := range 30 {
						f.put("a", fmt.Sprint(i%4), "")
					}
					f.fill(permille)
					free(f)
					elapse(time.Minute)
					if size := f.Partition("a", 0).Log.Size(); size > 5*percent {
						t.Fatalf("the log has %d bytes; health reports %s", size, f.problems())
					}
					f.put("a", "k", "")
				})
			})
		}
	}
}

func TestCompactionPassesASegmentThatDoesNotFit(t *testing.T) {
	onVirtualTime(t, func(t testing.TB) {
		f := start(t)
		f.Dial().CreateTopic("a", 1, "segment.bytes", "305000")
		for i := range 30 {
			f.put("a", fmt.Sprint(i), "")
		}
		for range 29 {
			f.put("a", "garbage", "")
		}
		f.put("a", "0", "") // the first segment hardly shrinks
		f.fill(930)
		f.SetTopicConfig("a", "segment.bytes", "305000", "cleanup.policy", "compact", "max.compaction.lag.ms", "1")
		elapse(5 * time.Minute)
		if got := len(f.Dial().CommittedValues("a", 0)); got != 31 {
			t.Errorf("the topic has %d records, want 31; health reports %s", got, f.problems())
		}
	})
}
