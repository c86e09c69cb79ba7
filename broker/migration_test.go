package broker_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gregor/broker"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/internal/meta"
	"gregor/internal/meta/kraft"
)

func TestDynamicRetentionIsExportedAndAdopted(t *testing.T) {
	dir := t.TempDir()
	b := brokertest.Start(t, dir)
	b.Dial().CreateTopic("t", 1)
	brokertest.EditConfig(t, b.Controller(), meta.DefaultBrokerConfigPath, "log.retention.ms", "-1")
	b.Stop()
	var script strings.Builder
	e := broker.Export{Dirs: []string{dir}}
	if _, err := broker.ExportZooKeeper(t.Context(), e, &script); err != nil || !strings.Contains(script.String(), `"log.retention.ms":"-1"`) {
		t.Errorf("%v\n%s", err, &script)
	}
	if _, err := broker.ExportKRaft(t.Context(), e); err != nil {
		t.Fatal(err)
	}
	if err := os.Remove(filepath.Join(dir, meta.FileName)); err != nil {
		t.Fatal(err)
	}
	b = brokertest.Start(t, dir)
	b.Dial().CreateTopic("new", 1)
	if got := b.Topic("new").Config().RetentionMs; got != -1 {
		t.Errorf("topics inherit retention.ms=%d, want -1", got)
	}
}

func TestImportKeepsRecordsOlderThanDefaultRetention(t *testing.T) {
	dir, want := unpack(t, "kafka-2.8.2/2.8.zip")
	if _, err := broker.ImportKafka(t.Context(), broker.Import{Dirs: []string{dir}, Configs: strings.NewReader("old\n")}); err != nil {
		t.Fatal(err)
	}
	b := brokertest.Start(t, dir)
	if own := b.Topic("old").Overrides(); own["retention.ms"] != "-1" {
		t.Errorf("the topic has %v, want retention.ms=-1", own)
	}
	want.verify(t, b)
}

func TestExportWithSeparateMetadataLogDir(t *testing.T) {
	dir, metadata := t.TempDir(), t.TempDir()
	for _, topic := range []string{"new-metadata", "existing-metadata"} {
		b := brokertest.Start(t, dir, "metadata.log.dir", metadata)
		b.Dial().CreateTopic(topic, 1)
		b.Stop()
		left, err := broker.ExportKRaft(t.Context(), broker.Export{Dirs: []string{dir, metadata}})
		if err != nil {
			t.Fatal(err)
		}
		if m := readKRaft(t, metadata); m.Topic(topic) == nil || len(m.Brokers[left.NodeID].LogDirs) != 1 {
			t.Errorf("%s: topics %v, brokers %v", topic, m.TopicNames(), m.Brokers)
		}
		if _, err := os.Stat(kraft.Path(dir)); err == nil {
			t.Errorf("%s: the log directory has metadata too", topic)
		}
	}
}
