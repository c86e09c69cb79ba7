package offline_test

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"gregor/broker"
	"gregor/broker/internal/backup"
	"gregor/broker/internal/backup/restore"
	"gregor/broker/internal/core/metatree"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/memstore"
	"gregor/broker/internal/testkit/tieredtest"
	"gregor/broker/internal/tiered/objectstore"
	"gregor/internal/config"
	"gregor/internal/meta"
	"gregor/internal/problem"
	"gregor/internal/testkit/waittest"
)

func (s *site) indexes() []string {
	return slices.DeleteFunc(s.keys(backup.Prefix), func(key string) bool { return !strings.HasSuffix(key, ".index") })
}

func TestBackupsFollowChanges(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s := newSite(t)
		old := s.startWith(t.TempDir(), "abcdefg")
		s.commit(old, "c", "t", 3) // in the same partition as g and k
		s.commit(old, "k", "t", 3)
		for offset := range int64(6) {
			s.commit(old, "g", "t", offset)
			s.awaitBackup()
		}
		_, err := kadm.NewClient(s.client(old)).DeleteGroup(t.Context(), "k")
		s.must(err)
		s.awaitBackup()
		s.awaitBackup()
		keys := s.keys(backup.Prefix)
		s.want("objects of three backups that differ in one part", len(keys), 3+3+2)
		s.awaitBackup()
		s.want("objects after no change", s.keys(backup.Prefix), keys)
		old.Kill()
		b := s.restore()
		s.want("offsets", []int64{s.committed(b, "c", "t"), s.committed(b, "g", "t"), s.committed(b, "k", "t")}, "[3 5 -1]")
	})
}

func TestDamagedBackup(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s := newSite(t)
		damage := func(keys ...string) {
			for _, key := range keys {
				s.must(objectstore.PutBytes(t.Context(), s.store, key, []byte("garbage")))
			}
		}
		old := s.startWith(t.TempDir(), "abc")
		s.commit(old, "g", "t", 1)
		s.awaitBackup()
		damage(slices.DeleteFunc(s.keys(backup.Prefix), func(key string) bool { return strings.HasSuffix(key, ".index") })...)
		s.awaitBackup() // the broker finds the damage by itself
		s.commit(old, "g", "t", 2)
		s.awaitBackup()
		old.Kill()

		damage(slices.Max(s.indexes()))
		s.want("offset", s.committed(s.restore("gregor.remote.backup", "false"), "g", "t"), 1)
		s.wantText(&s.report, "A newer backup is skipped")
		damage(slices.Max(s.indexes()))
		s.wantText(restore.Run(t.Context(), s.config(t.TempDir())), "no backup is intact")
	})
}

func TestOldCopyOfABrokerReplacesNoBackup(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s, dir, copied := newSite(t), t.TempDir(), t.TempDir()
		b := s.start(dir)
		s.awaitBackup()
		b.Stop()
		s.must(os.CopyFS(copied, os.DirFS(dir)))
		b = s.start(dir)
		b.Dial().CreateTopic("newer", 1)
		s.awaitBackup()
		b.Stop()
		keys := s.keys(backup.Prefix)
		b = s.start(copied)
		s.awaitProblem(b, "only reads it")
		for _, key := range s.keys("gregor-store-") {
			if strings.HasSuffix(key, ".generation") {
				s.must(s.store.Delete(t.Context(), key))
			}
		}
		s.awaitProblem(b, "newer than this cluster's metadata")
		s.want("objects", s.keys(backup.Prefix), keys)
	})
}

func TestBackupHasNoSecrets(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s := newSite(t)
		b := s.start(t.TempDir())
		data := meta.EncodeConfig(map[string]string{"listener.name.a.ssl.key.password": "hidden", "num.io.threads": "9"})
		for _, path := range []string{meta.DefaultBrokerConfigPath, meta.BrokerConfigPath(7), "/gregor/mirrors/link",
			"/delegation_token/tokens/id", "/gregor/scram-decoy-key"} {
			s.must(metatree.Ensure(t.Context(), b.Tree(), path, data))
		}
		tree := fmt.Sprintf("%s", s.awaitBackup().Tree)
		if s.wantText(tree, "num.io.threads"); strings.Contains(tree, "hidden") {
			t.Errorf("the backup has a secret: %s", tree)
		}
	})
}

func TestBackupFollowsATieredTopicAtOnce(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s := newSite(t)
		q := brokertest.StartCluster(t, 3, s.settings("gregor.remote.backup.interval.ms", "86400000")...)
		waittest.For(t, func() bool { return len(s.indexes()) > 0 })
		awaitConfig := func(text string) {
			waittest.For(t, func() bool {
				b, _, err := backup.Load(t.Context(), s.store)
				return err == nil && strings.Contains(string(b.Tree[meta.TopicConfigPath("t")]), text)
			})
		}
		other := (q.Controller().NodeID() + 1) % 3
		q.CreateTopic("t", []int32{other}, tiered()...)
		awaitConfig("remote.storage.enable")
		q.Brokers[other].Dial().SetTopicConfig("t", "retention.ms", "123456789")
		awaitConfig("123456789")
	})
}

func TestBackupsThatCannotBeDeletedAreAProblem(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s, store := newSite(t), memstore.New()
		s.store = store
		store.SetFaults(func(op memstore.Op, key string) memstore.Fault {
			if op == memstore.Delete && strings.HasPrefix(key, backup.Prefix) {
				return memstore.Fail
			}
			return memstore.None
		})
		b := tieredtest.Start(t, t.TempDir(), store, s.settings("gregor.remote.backup", "true")...)
		for i := range 4 {
			b.Dial().CreateTopic(fmt.Sprint("t", i), 1)
			s.awaitBackup()
		}
		b.AwaitStuck(problem.JobStalled, "old backups cannot be deleted")
		store.SetFaults(nil)
		b.AwaitUnstuck(problem.JobStalled)
		waittest.Until(t, func() error { return waittest.Equal(len(s.indexes()), 3) })
	})
}

func TestBackupNamesTheBrokerWithoutABucket(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s := newSite(t)
		s.scope = config.ScopeAuto
		c := brokertest.NewCluster(t, 2).OnZooKeeper()
		controller := c.StartWith(0, broker.Config{})
		other := c.StartWith(1, broker.Config{}, s.settings()...)
		other.AwaitStuck(problem.RemoteBackupController, "broker 0 has no gregor.remote.url")

		controller.Stop()
		other.AwaitUnstuck(problem.RemoteBackupController)
		c.Start(0)
		c.CreateTopic("t", []int32{0})
		other.AwaitStuck(problem.RemoteBackup, "broker 0 has no gregor.remote.url")
	})
}
