package offline_test

import (
	"encoding/json"
	"path/filepath"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/backup/restore"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/protocol"
	"gregor/internal/testkit/waittest"
	"gregor/log"
)

// restoreTopic does what gregor backup restore --topic does. It returns the warnings about the topic's readers.
func (s *site) restoreTopic(b *brokertest.Broker, task protocol.BackupTask) (warnings []string) {
	c := b.Dial()
	for progress := (protocol.BackupProgress{}); !progress.Finished; {
		progress = askBroker(s, c, protocol.RestoreTopic, task)
		if progress.Result != nil {
			task.Received++
			if readers := progress.Result.Readers; readers != nil {
				warnings = readers.Warnings
			}
		}
	}
	return warnings
}

func askBroker[In, Out any](s *site, c *kafkatest.Client, q protocol.Question[In, Out], in In) (out Out) {
	s.Helper()
	body, err := json.Marshal(in)
	resp := kafkatest.Do[*protocol.QuestionResponse](c, 0, &protocol.QuestionRequest{Name: string(q), Body: body})
	s.must(err, kerr.ErrorForCode(resp.ErrorCode), json.Unmarshal(resp.Body, &out))
	return out
}

// wantPositionKept deletes all that retention can of topic t, whose last record is before position.
func (s *site) wantPositionKept(b *brokertest.Broker, position int64) {
	s.Helper()
	l := b.Partition("t", 0).Log
	waittest.Until(s.TB, func() error { return waittest.Equal(l.HighWatermark(), l.EndOffset()) })
	s.want("offsets are skipped", l.EndOffset() > 1<<20, true)
	_, err := l.Retain(s.Context(), log.Retention{Ms: -1, Bytes: 0})
	s.must(err)
	s.want("the log start", l.StartOffset(), position)
	s.put(b, "t", "new")
	at := kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{"t": {0: kgo.NewOffset().At(position)}})
	fetches := s.client(b, at, kgo.ConsumeResetOffset(kgo.NoResetOffset())).PollFetches(s.Context())
	s.must(fetches.Err())
	s.want("the next record", string(fetches.Records()[0].Value), "new")
}

func TestPositionBeforeSkippedOffsetsOutlastsRetention(t *testing.T) {
	brokertest.Subtest(t, "restore", func(t testing.TB) {
		s := newContinuousSite(t)
		b := s.start(t.TempDir())
		b.Dial().CreateTopic("t", 1)
		s.put(b, "t", "a")
		s.awaitBackup()
		b.Kill()
		b = s.restore()
		b.Kill()
		s.wantPositionKept(s.start(b.DataDir()), 1)
	})
	brokertest.Subtest(t, "new disk", func(t testing.TB) {
		s := newContinuousSite(t)
		q := brokertest.StartCluster(t, 3, s.settings()...)
		id := (q.Controller().NodeID() + 1) % 3
		q.CreateTopic("t", []int32{id})
		s.put(q.WaitForISR("t", 0, id), "t", "a")
		s.awaitBackup()
		q.Brokers[id].Stop()
		q.Dirs[id] = t.TempDir()
		q.Start(id)
		s.wantPositionKept(q.WaitForISR("t", 0, id), 1)
	})
}

func TestRestoreUnderTheOldNameUsesNoOffsetAgain(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s := newContinuousSite(t)
		b := s.start(t.TempDir())
		b.Dial().CreateTopic("t", 1)
		s.put(b, "t", "a")
		past := s.awaitBackup().At()
		for _, id := range []string{"first", "second"} {
			s.put(b, "t", "undone")
			s.awaitBackup()
			used := endOf(b, "t")
			kafkatest.Do[*kmsg.DeleteTopicsResponse](b.Dial(), 4, kafkatest.DeleteTopicsRequest("t"))
			s.awaitBackup()
			s.restoreTopic(b, protocol.BackupTask{ID: id, Topic: "t", As: "t", At: past})
			s.want("after the "+id+" restore", []any{s.values(b, "t"), endOf(b, "t") > used}, "[[a] true]")
		}
		s.wantPositionKept(b, 1)
	})
}

func TestReportNamesOffsetsThatMayBeUsedAgain(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s := newContinuousSite(t)
		b := s.start(t.TempDir())
		b.Dial().CreateTopic("cache", 1, "gregor.backup.enable", "false")
		past := s.awaitBackup().At()
		waittest.For(t, func() bool { return time.Since(past) > time.Millisecond })
		b.Dial().CreateTopic("late", 1)
		b.Stop()
		b = s.restoreWith(restore.Options{At: past})
		s.want("the end of a topic without a backup", endOf(b, "cache"), 1<<29)
		s.wantText(&s.report, `does not know where these topics ended: "cache".`, `newer than the moment: "late".`)
		s.wantText(&s.report, "without maxOffsetsPerTrigger")
		b.Stop()
		s.restore()
		s.wantText(&s.report, "unless it has run since without reaching the bucket")
	})
}

func TestRepeatedRestoreRemembersTheCleanStop(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s := newContinuousSite(t)
		b := s.startUnhurried()
		b.Dial().CreateTopic("t", 1)
		s.put(b, "t", "intact")
		pack := filepath.Join(s.folder, s.flush(b, "t").Key())
		b.Stop()
		dir := t.TempDir()
		replaceInFile(t, pack, "intact", "broken")
		s.wantText(restore.Run(t.Context(), s.config(dir)), "run it again")
		replaceInFile(t, pack, "broken", "intact")
		s.must(restore.Run(t.Context(), s.config(dir)))
		s.want("the end", endOf(s.start(dir), "t"), 1)
	})
}

func TestMissingRecordsHoldBackOnlyTheGroupsOfTheirPartition(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s := newContinuousSite(t)
		b := s.startUnhurried()
		b.Dial().CreateTopic("t", 1)
		b.Dial().CreateTopic("damaged", 1)
		s.put(b, "damaged", "a")
		pack := s.flush(b, "damaged")
		s.put(b, "t", "a")
		s.commit(b, "g", "t", 1)
		s.flush(b, "t")
		b.Kill()
		s.must(s.store.Delete(t.Context(), pack.Key()))
		b = s.restoreWith(restore.Options{AcceptMissing: true})
		s.wantText(&s.report, "damaged-0 lacks")
		s.want("the group's offset", s.committed(b, "g", "t"), endOf(b, "t"))
	})
}
