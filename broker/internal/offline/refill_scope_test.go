package offline_test

import (
	"os"
	"path/filepath"
	"testing"

	"gregor/broker/internal/storage/metadatadir"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/internal/config"
	"gregor/internal/meta"
	"gregor/internal/problem"
)

func TestLostPartitionsThatTheBackupLacksAreReported(t *testing.T) {
	for scope, want := range map[string]string{config.ScopeTiered: "out-1\nt-1\n", config.ScopeAll: "out-1\n"} {
		brokertest.Subtest(t, scope, func(t testing.TB) {
			s, kept := newSite(t), t.TempDir()
			s.scope = scope
			b := s.start(kept + "," + t.TempDir())
			b.Dial().CreateTopic("out", 2, "gregor.backup.enable", "false")
			b.Dial().CreateTopic("t", 2)
			s.awaitBackup()
			// Without these, as after an upgrade, nothing tells that there was a second directory.
			s.must(b.Tree().Multi(t.Context(), meta.DeleteOp("/gregor/log-dir-counts/0", meta.AnyVersion)))
			b.Stop()
			s.must(os.Remove(filepath.Join(kept, metadatadir.IdentityFile)))

			s.scope = config.ScopeAuto
			s.start(kept).AwaitStuck(problem.PartitionsLost, "started again empty")
			listed, err := os.ReadFile(filepath.Join(kept, "gregor-partitions-lost.txt"))
			s.must(err)
			s.want("partitions", string(listed), want)
		})
	}
}

func TestRestoreOfATopicWithoutRecordsIsNoLostDirectory(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s := newSite(t)
		b := s.start(t.TempDir())
		b.Dial().CreateTopic("t", 1)
		s.put(b, "t", "a")
		s.awaitBackup()
		b.Stop()
		s.restore().AwaitUnstuck(problem.PartitionsLost)
	})
}
