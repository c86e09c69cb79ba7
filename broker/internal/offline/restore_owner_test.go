package offline_test

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker"
	"gregor/broker/internal/backup"
	"gregor/broker/internal/backup/restore"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/broker/internal/testkit/tieredtest"
	"gregor/internal/meta"
	"gregor/internal/protocol"
	"gregor/internal/protocol/mirrorapi"
)

func (s *site) startError(dir string, more ...string) error {
	return brokertest.New(s.TB, broker.Config{}, dir, s.settings(more...)...).Start(s.Context())
}

func TestEmptyDiskBesideAFullBucket(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s, dir := newSite(t), t.TempDir()
		old := s.startWith(t.TempDir(), "abc")
		s.awaitBackup()
		old.Kill()
		s.wantText(s.startError(dir), "run gregor backup restore")
		s.must(restore.Run(t.Context(), s.config(dir)))
		s.wantText(s.read(s.start(dir)), "ab")
	})
}

func TestRefusedClusterLeavesItsDirectoriesEmpty(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s := newSite(t)
		old := s.startWith(t.TempDir(), "abc")
		s.awaitBackup()
		old.Kill()

		q := brokertest.NewCluster(t, 3, s.settings()...)
		refusals := make(chan error)
		for id := range int32(3) {
			node := q.New(id)
			go func() { refusals <- node.Broker.Start(t.Context()) }()
		}
		for range 3 {
			s.wantText(<-refusals, "run gregor backup restore")
		}
		for _, dir := range q.Dirs {
			if entries, err := os.ReadDir(dir); len(entries) > 0 {
				t.Fatalf("the refused node has left %v (%v)", entries, err)
			}
		}

		c := s.config(q.Dirs[0], "gregor.cluster", strings.Join(q.Addrs, ","), "node.id", "0")
		c.NodeIDs = []int32{0, 1, 2}
		s.must(restore.Run(t.Context(), c))
		s.wantText(s.read(q.StartAll().Brokers[0]), "ab")
	})
}

// A broker with logins gets its first users before it starts.
func TestRefusedBrokerWithUsersCanBeRestored(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s, dir := newSite(t), t.TempDir()
		old := s.startWith(t.TempDir(), "abc")
		s.awaitBackup()
		old.Kill()
		tree, err := meta.OpenLocal(filepath.Join(dir, meta.FileName))
		s.must(err)
		for _, path := range []string{"/config", "/config/users"} {
			s.must(tree.Multi(t.Context(), meta.CreateOp(path, nil, meta.Persistent)))
		}
		s.must(tree.Close())

		s.wantText(s.startError(dir), "run gregor backup restore")
		s.must(restore.Run(t.Context(), s.config(dir)))
		s.wantText(s.read(s.start(dir)), "ab")
	})
}

func TestRestoreSeesAnOwnerThatMakesNoBackups(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s, dir := newSite(t), t.TempDir()
		b := s.startWith(dir, "ab")
		outdated := s.awaitBackup()
		b.Stop()
		hourAgo := time.Now().Add(-time.Hour)
		outdated.AliveUntil = hourAgo
		_, err := backup.BeginSeries(t.Context(), s.store, outdated)
		s.must(err)
		age := func() {
			for _, key := range s.keys("gregor-") {
				s.must(os.Chtimes(filepath.Join(s.folder, key), hourAgo, hourAgo))
			}
		}
		age()
		b = s.start(dir, "gregor.remote.backup", "false")
		c := s.config(t.TempDir())
		c.Force = false
		s.wantText(restore.Run(t.Context(), c), "may still run")
		b.Stop()
		age()
		s.must(restore.Run(t.Context(), c))
	})
}

func TestDrillLeavesTheLiveClusterAlone(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s, dir, archive := newSite(t), t.TempDir(), filepath.Join(t.TempDir(), "archive")
		live := s.startWith(t.TempDir(), "abc")
		s.awaitBackup()
		segments := s.keys("t-")
		c := s.config(dir)
		c.Force, c.ReadOnly = false, true
		s.must(restore.Run(t.Context(), c))
		s.wantText(s.startError(dir, "advertised.listeners", "PLAINTEXT://"+live.Addr()), "to the live cluster")

		drill := s.start(dir, "gregor.archive.dir", archive, "log.initial.task.delay.ms", "0")
		s.awaitProblem(drill, "--read-only")
		s.wantText(s.read(drill), "ab")
		link := &protocol.QuestionRequest{Name: mirrorapi.Create, Body: []byte("{}")}
		s.want("a new link", kafkatest.Do[*protocol.QuestionResponse](drill.Dial(), 0, link).ErrorCode, kerr.PolicyViolation.Code)
		tieredtest.Fill(drill, "t", 1)
		drill.DeleteTopic("t")
		s.want("cluster of the backup", s.awaitBackup().ClusterID, live.ClusterID())
		drill.Stop()
		s.want("segments", s.keys("t-"), segments)
		if _, err := os.Stat(archive); err == nil {
			t.Error("the drill has used the archive")
		}
		s.write(live, "d")
	})
}

func TestImportTakesItsOwnBucketAgain(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s, dir := newSite(t), t.TempDir()
		b := s.startWith(dir, "ab")
		s.awaitBackup()
		b.Stop()
		_, err := broker.ExportKRaft(t.Context(), broker.Export{Dirs: []string{dir}})
		s.must(err, os.Remove(filepath.Join(dir, meta.FileName)))
		data, err := os.ReadFile(filepath.Join(dir, "gregor-remote-store.json"))
		var saved map[string]any
		s.must(err, json.Unmarshal(data, &saved))
		s.want("saved cluster", saved["cluster_id"], b.ClusterID())
		s.wantText(saved["nodes"], "/gregor/backup:", `/gregor/remote-store:{"token"`)
		_, err = broker.ImportKafka(t.Context(), broker.Import{Dirs: []string{dir}})
		s.must(err)
		b = s.start(dir)
		s.write(b, "cd")
		s.awaitBackup()
		s.want("records", s.read(b), "abcd")
	})
}
