package offline_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"gregor/broker/internal/backup"
	"gregor/broker/internal/backup/extents"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/memstore"
	"gregor/broker/internal/testkit/tieredtest"
	"gregor/internal/testkit/waittest"
)

func TestBackupCatchesUpWithAFasterCleaner(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s, store := newContinuousSite(t), memstore.New()
		b := tieredtest.Start(t, t.TempDir(), store, s.settings(quickCompaction("gregor.remote.backup", "true")...)...)
		c, written := b.Dial(), 0
		c.CreateTopic("table", 1, "cleanup.policy", "compact", "gregor.backup.enable", "false")
		c.CreateTopic("witness", 1, "cleanup.policy", "compact", "gregor.backup.enable", "false")
		overwrite := func(topic string) string {
			written++
			s.put(b, topic, "k=old", fmt.Sprint("k=", written))
			tieredtest.Roll(b, topic)
			return fmt.Sprint("[k=", written, "]")
		}
		s.compact(b, "table", overwrite("table"))

		uploads := make(chan chan struct{})
		store.SetFaults(func(op memstore.Op, key string) (none memstore.Fault) {
			if op == memstore.Put && strings.HasPrefix(key, extents.Prefix) {
				resume := make(chan struct{})
				select {
				case uploads <- resume:
					<-resume
				case <-t.Context().Done():
				}
			}
			return none
		})
		c.SetTopicConfig("table", "gregor.backup.enable", "true")
		resume := <-uploads
		s.compact(b, "table", overwrite("table"))
		close(resume)

		resume = <-uploads
		last := overwrite("table")
		for range 3 { // which gives the cleaner its chances
			s.compact(b, "witness", overwrite("witness"))
		}
		s.want("records during the second upload", len(s.values(b, "table")), 3)
		store.SetFaults(nil)
		close(resume)

		backups, now := brokertest.Part[*backup.Service](b), time.Now()
		waittest.For(t, func() bool { return backups.Status().Newest.After(now) })
		s.compact(b, "table", last)
	})
}
