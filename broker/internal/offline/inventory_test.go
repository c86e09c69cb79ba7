package offline_test

import (
	"context"
	"os"
	"path/filepath"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/backup/restore"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/admin/inventory"
	"gregor/internal/meta"
	"gregor/internal/meta/kraft"
)

func TestExportNamesWhatKafkaLacksAndImportBringsItBack(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s, dir := newSite(t), t.TempDir()
		b := brokertest.Start(t, dir)
		c := b.Dial()
		c.CreateTopic("due", 1)
		c.CreateTopic("_schemas", 1, "cleanup.policy", "compact")
		c.CreateTopic("later", 1, "gregor.deliver.to", "due", "gregor.deliver.after.ms", "60000")
		c.IncrementalAlter(kmsg.ConfigResourceTypeGroupConfig, "q", false, kafkatest.Set("gregor.share.backoff.ms", "5"))
		settings := b.Topic("later").Overrides()
		b.Stop()

		left, err := broker.ExportKRaft(t.Context(), broker.Export{Dirs: []string{dir}, DryRun: true})
		s.must(err)
		s.wantText(left.Changed, inventory.Notices(inventory.Export)...)
		s.wantText(left.Changed, "gregor.deliver.after.ms of later", `gregor.share.backoff.ms of "q"`)
		if _, err := os.Stat(kraft.Path(dir)); err == nil {
			t.Fatal("the dry run has written Kafka's metadata")
		}

		_, err = broker.ExportKRaft(t.Context(), broker.Export{Dirs: []string{dir}})
		s.must(err, os.Remove(filepath.Join(dir, meta.FileName)))
		plan, err := broker.ImportKafka(t.Context(), broker.Import{Dirs: []string{dir}})
		s.must(err)
		s.want("not carried", plan.Lost, "[]")
		s.want("settings", brokertest.Start(t, dir).Topic("later").Overrides(), settings)
	})
}

func TestImportNamesWhatStaysInZooKeeper(t *testing.T) {
	s, dir := newSite(t), t.TempDir()
	partition := filepath.Join(dir, "t-0")
	s.must(os.Mkdir(partition, 0o755), os.WriteFile(filepath.Join(partition, "00000000000000000000.log"), nil, 0o644))
	plan, err := broker.ImportKafka(t.Context(), broker.Import{Dirs: []string{dir}, DryRun: true})
	s.must(err)
	s.wantText(plan.Lost, inventory.Notices(inventory.ImportZooKeeper)...)
}

func TestRestoreNamesWhatItLacksBeforeItAsks(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		s := newSite(t)
		old := s.startWith(t.TempDir(), "abc")
		c := old.Dial()
		c.CreateTopic("due", 1)
		c.CreateTopic("later", 1, "gregor.deliver.to", "due", "gregor.deliver.after.ms", "60000")
		s.awaitBackup()
		old.Kill()
		config := s.config(t.TempDir())
		config.Confirm = func() error { return context.Canceled }
		s.want("result", restore.Run(t.Context(), config), context.Canceled)
		for _, sentence := range inventory.Notices(inventory.Restore) {
			s.wantText(&s.report, sentence[1:])
		}
	})
}
