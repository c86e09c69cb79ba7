package offline_test

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/backup"
	"gregor/broker/internal/backup/restore"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/broker/internal/testkit/memstore"
	"gregor/broker/internal/testkit/tieredtest"
	"gregor/broker/internal/tiered/objectstore"
	"gregor/internal/testkit/waittest"
)

const backupRetention = "gregor.backup.retention.ms"

// stopWithTrimmedTopic leaves a backup in which the tiered topic t has had a to e, and starts at b.
func (s *site) stopWithTrimmedTopic() {
	b := s.startWith(s.TempDir(), "abcde", "log.local.retention.bytes", "1", "log.initial.task.delay.ms", "0")
	tieredtest.AwaitLocalStart(b, "t", 4)
	s.awaitBackup()
	kafkatest.Do[*kmsg.DeleteRecordsResponse](b.Dial(), 2, kafkatest.DeleteRecordsRequest("t", 0, 1))
	b.Stop()
}

func TestTrimmedSegmentsExpireAfterARestore(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s := newContinuousSite(t)
		s.stopWithTrimmedTopic()
		s.restore().Stop()
		b := s.restore("log.initial.task.delay.ms", "0")
		s.awaitBackup()
		s.want("kept for the past", s.has(padded("a")), true)
		s.setDefault(b, backupRetention, "0")
		waittest.For(t, func() bool { return !s.has(padded("a")) })
		s.want("records", s.values(b, "t"), "[b c d e]")
	})
}

func TestSegmentsBeforeAGapStayUntilTheyAreRestored(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s := newContinuousSite(t)
		s.stopWithTrimmedTopic()
		bringBack := s.lose(2)
		s.restoreWith(restore.Options{AcceptMissing: true}).Stop()
		bringBack()
		s.restore().Stop()
		s.wantText(&s.report, "stay in the bucket unused", "/00000000000000000001-")
		s.restoreWith(restore.Options{IgnoreLogStart: true}).Stop()
		s.want("in the next backup", s.values(s.drill(), "t"), "[a b c d e]")
	})
}

func TestRestoreKeepsTheOtherMoments(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s := newContinuousSite(t)
		old := s.start(t.TempDir(), backupRetention, "604800000")
		old.Dial().CreateTopic("t", 1)
		s.setDefault(old, backupRetention, "3600000")
		past := s.awaitBackup().Moment.Taken
		old.Dial().MustAlter(kmsg.ConfigResourceTypeBroker, "", kmsg.IncrementalAlterConfigsRequestResourceConfig{
			Name: backupRetention, Op: kmsg.IncrementalAlterConfigOpDelete,
		})
		s.put(old, "t", "later")
		old.Stop()

		s.restoreWith(restore.Options{At: past}).Stop()
		newest, _, err := backup.Load(t.Context(), s.store)
		s.must(err)
		s.wantText(string(newest.Tree["/config/brokers/<default>"]), "604800000")
		present, err := time.Parse("--at "+time.RFC3339, regexp.MustCompile(`--at \S+Z`).FindString(s.report.String()))
		s.must(err)
		s.want("with the advice", s.values(s.restoreWith(restore.Options{At: present}), "t"), "[later]")
	})
}

func TestDiskLostBeforeTheFirstBackup(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		const key = "gregor.backup.restore.if.empty"
		s := newContinuousSite(t)
		s.start(t.TempDir(), "gregor.remote.backup", "false").Kill()
		b := brokertest.New(t, broker.Config{}, t.TempDir(), s.settings(key, "force")...)
		s.wantText(b.Start(t.Context()), "before its first backup, empty that prefix")
		s.must(objectstore.DeleteAll(t.Context(), s.store, s.keys("")))
		s.start(t.TempDir(), key, "force")
	})
}

func TestTimeOfTheStatusSelectsItsMoment(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s := newContinuousSite(t)
		b := s.start(t.TempDir(), "gregor.remote.backup.interval.ms", "86400000")
		b.Dial().CreateTopic("t", 1)
		s.put(b, "t", "a")
		backups := brokertest.Part[*backup.Service](b)
		b.Stop()
		s.want("records", s.values(s.restoreWith(restore.Options{At: backups.Status().Newest}), "t"), "[a]")
	})
}

func TestBrokerWithoutAVolumeNeedsALastMomentFromItsStart(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s, store := newContinuousSite(t), memstore.New()
		store.SetFaults(func(_ memstore.Op, key string) memstore.Fault {
			if strings.HasPrefix(key, backup.Prefix) {
				return memstore.Fail
			}
			return memstore.None
		})
		b := tieredtest.Start(t, t.TempDir(), store,
			"gregor.remote.backup", "true", "gregor.backup.scope", "auto", "gregor.backup.restore.if.empty", "true")
		s.wantText(b.Shutdown(t.Context()), "keep this broker's data")
	})
}

func TestRestoreFromBeforeTheFirstMomentHidesNone(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s, dir := newSite(t), t.TempDir()
		b := s.start(dir, "gregor.remote.backup.interval.ms", "86400000")
		b.Dial().CreateTopic("t", 1)
		s.put(b, "t", "a")
		waittest.For(t, func() bool { return len(s.indexes()) > 0 })
		b.Stop()
		past := time.Now()
		s.start(dir, "gregor.backup.scope", "all").Stop()
		present := time.Now()
		for range len(s.indexes()) + 1 { // enough for a binary search to meet one
			c := s.config(t.TempDir())
			c.At = past
			s.must(restore.Run(t.Context(), c))
		}
		s.want("records", s.values(s.restoreWith(restore.Options{At: present}), "t"), "[a]")
	})
}
