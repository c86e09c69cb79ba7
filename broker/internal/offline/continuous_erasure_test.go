package offline_test

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/backup"
	"gregor/broker/internal/backup/restore"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/broker/internal/testkit/tieredtest"
	"gregor/internal/testkit/waittest"
)

// erase does what the manual says.
func (s *site) erase(b *brokertest.Broker) {
	deleted := time.Now()
	s.setDefault(b, "gregor.backup.retention.ms", "0")
	waittest.For(s.TB, func() bool { return brokertest.Part[*backup.Service](b).Status().Erased.After(deleted) })
}

func TestErasureDoesNotWaitForTheRewriteThatWasPlannedBefore(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s := newContinuousSite(t)
		b := s.start(t.TempDir())
		b.Dial().CreateTopic("t", 1)
		s.put(b, "t", "secret", "kept")
		s.awaitBackup()
		b.Stop()

		b = s.start(b.DataDir(), "gregor.remote.backup.interval.ms", "3000")
		kafkatest.Do[*kmsg.DeleteRecordsResponse](b.Dial(), 2, kafkatest.DeleteRecordsRequest("t", 0, 1))
		first := s.awaitBackup().Time
		s.setDefault(b, "gregor.backup.retention.ms", "0")
		waittest.For(t, func() bool { return !s.has("secret") })
		if took := time.Since(first); took >= 12*3*time.Second {
			t.Errorf("the trimmed record has left the backup after %v", took)
		}
	})
}

func TestErasureReachesTheSegmentsThatARestoreHasLeft(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s := newContinuousSite(t)
		old := s.startWith(t.TempDir(), "ab")
		old.Dial().CreateTopic("deleted", 1, tiered()...)
		s.put(old, "deleted", "secret")
		tieredtest.Roll(old, "deleted")
		tieredtest.AwaitCopied(old, "deleted", 1)
		s.awaitBackup()
		s.awaitBackup() // the brokers have been told of the first
		old.DeleteTopic("deleted")
		at := s.awaitBackup().Moment.Taken
		s.put(old, "t", "undone")
		s.write(old, "c")
		old.Kill()

		b := s.restoreWith(restore.Options{At: at}, "log.initial.task.delay.ms", "0")
		waittest.For(t, func() bool { return !brokertest.Part[*backup.Service](b).Status().Oldest.IsZero() })
		tieredtest.AwaitCopied(b, "t", 2) // the skipped offsets have closed the segment of b
		s.want("kept for the past", []int{len(s.keys("deleted-")), len(s.keys("t-"))}, "[3 9]")
		s.erase(b)
		s.want("still in the bucket", []bool{s.has("secret"), s.has("undone")}, "[false false]")
		s.want("records", s.values(s.drill(), "t"), "[a b]")
	})
}
