package offline_test

import (
	"testing"
	"time"

	"gregor/broker/internal/backup"
	"gregor/broker/internal/backup/restore"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/tieredtest"
	"gregor/internal/testkit/waittest"
)

// erase does what the manual says.
func (s *site) erase(b *brokertest.Broker) {
	deleted := time.Now()
	s.setDefault(b, "gregor.backup.retention.ms", "0")
	waittest.For(s.TB, func() bool { return brokertest.Part[*backup.Service](b).Status().Erased.After(deleted) })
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
