package offline_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/sr"

	"gregor/broker"
	"gregor/broker/internal/core/metanode"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/internal/config"
	"gregor/internal/protocol"
	"gregor/internal/testkit/waittest"
)

// recoverNode returns the output of gregor cluster recover. The URL may be empty.
func (s *site) recoverNode(dir, url string, dryRun bool) string {
	s.Helper()
	values := map[string]string{"log.dirs": dir}
	if url != "" {
		values["gregor.remote.url"] = url
	}
	var answer error
	if dryRun {
		answer = errors.New("dry run")
	}
	var out strings.Builder
	tools := broker.MetadataTools{Layers: []config.Layer{{Values: values}}}
	s.want("the recovery", tools.Recover(s.Context(), &out, func() error { return answer }), answer)
	return out.String()
}

func (s *site) register(b *brokertest.Broker, subject, text string) (id int) {
	s.Helper()
	waittest.For(s.TB, func() bool {
		schema, err := s.registry(b).CreateSchema(s.Context(), subject, sr.Schema{Schema: text})
		id = schema.ID
		return err == nil
	})
	return id
}

func (s *site) acceptLostPartitions(b *brokertest.Broker) {
	s.Helper()
	d := protocol.RepairDecision{Kind: "partitions_lost", Choice: "accept"}
	for _, item := range askBroker(s, b.Dial(), protocol.ListRepairs, protocol.RepairFilter{Kind: d.Kind}).Items {
		d.IDs = append(d.IDs, item.ID)
	}
	s.want("items", len(d.IDs), 1)
	s.want("failures", len(askBroker(s, b.Dial(), protocol.DecideRepair, d)), 0)
}

func TestRecoveryFromANodeThatIsOlderThanTheBackup(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s := newContinuousSite(t)
		q := brokertest.StartCluster(t, 3, s.settings("gregor.registry.listener", "127.0.0.1:0")...)
		q.CreateTopic("sole", []int32{0})
		s.put(q.WaitForISR("sole", 0, 0), "sole", "a")
		s.awaitBackup()
		waittest.For(t, func() bool { return q.Brokers[2].Topic("sole") != nil })
		q.Brokers[2].Stop()
		q.CreateTopic("late", []int32{0, 1})
		s.put(q.WaitForISR("late", 0, 0, 1), "late", "a")
		lostID := s.register(q.Brokers[0], "lost", `"int"`)
		const importedID = 5_000_000
		s.must(metanode.RaiseSchemaID(t.Context(), q.Brokers[0].Tree(), ".imported", importedID))
		s.awaitBackup()
		q.Brokers[0].Kill()
		q.Brokers[1].Kill()

		url := "file://" + s.folder
		s.wantText(s.recoverNode(q.Dirs[0], url, true), "is not newer")
		s.wantText(s.recoverNode(q.Dirs[2], "", true), "may keep more", "--set gregor.remote.url=URL")
		s.wantText(s.recoverNode(q.Dirs[2], url+"/unmounted", true), "may keep more", "when the bucket can be read")
		report := s.recoverNode(q.Dirs[2], url, false)
		s.want("the report begins with the backup", strings.HasPrefix(report, "A restore would keep more"), true)
		s.wantText(report, "lacks: _schemas, late", "partitions_lost", "Move the folder gregor-backup", "gregor-store-*.generation")

		q.Dirs[0], q.Dirs[1] = t.TempDir()+","+t.TempDir(), t.TempDir()
		q.Start(2)
		q.Start(0, 1)
		b := q.Brokers[2]
		recoveredID := s.register(b, "new", `"long"`)
		s.want("the id is beyond those of a restore", recoveredID > lostID+100_001, true)
		s.want("the id in an unknown context is new", s.register(b, ":.unknown:new", `"long"`) > 100_000, true)
		s.want("the id is beyond the backup's", s.register(b, ":.imported:new", `"long"`) > importedID, true)

		s.acceptLostPartitions(q.Brokers[0])
		q.Brokers[0].Stop()
		q.Start(0)
		s.want("the partition with one replica", s.values(q.WaitForISR("sole", 0, 0), "sole"), "[a]")
		s.restoreTopic(b, protocol.BackupTask{Topic: "late", As: "late"})
		s.must(os.Rename(filepath.Join(s.folder, "gregor-backup"), filepath.Join(t.TempDir(), "old")))
		generations, err := filepath.Glob(filepath.Join(s.folder, "gregor-store-*.generation"))
		s.must(err, os.Remove(generations[0]))
		s.awaitBackup()
		s.want("records in the new backup", s.values(s.drill(), "late"), "[a]")
	})
}

func TestRestoreSkipsTheSchemaIDsOfAContextThatTheBackupLacks(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s := newContinuousSite(t)
		b := s.start(t.TempDir())
		s.awaitBackup()
		b.Kill()
		b = s.restore("gregor.registry.listener", "127.0.0.1:0")
		s.want("the first id", s.register(b, ":.unknown:s", `"int"`), 100_001)
	})
}
