package broker

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gregor/broker/controller"
	"gregor/broker/kraft"
	"gregor/broker/meta"
)

func TestDynamicRetentionIsExportedAndAdopted(t *testing.T) {
	dir := t.TempDir()
	b := startBroker(t, dir)
	b.dial().CreateTopic("t", 1)
	if err := b.control.AlterBrokerConfig(t.Context(), controller.ClusterDefault, map[string]string{"log.retention.ms": "-1"}); err != nil {
		t.Fatal(err)
	}
	b.stopClean()
	var script strings.Builder
	e := Export{Dirs: []string{dir}}
	if _, err := ExportZooKeeper(t.Context(), e, &script); err != nil || !strings.Contains(script.String(), `"log.retention.ms":"-1"`) {
		t.Errorf("%v\n%s", err, &script)
	}
	if _, err := ExportKRaft(t.Context(), e); err != nil {
		t.Fatal(err)
	}
	if err := os.Remove(filepath.Join(dir, meta.FileName)); err != nil {
		t.Fatal(err)
	}
	if c, err := startBroker(t, dir).settings().Topic(nil); err != nil || c.RetentionMs != -1 {
		t.Errorf("topics inherit retention.ms=%d, want -1; %v", c.RetentionMs, err)
	}
}

func TestImportKeepsRecordsOlderThanDefaultRetention(t *testing.T) {
	dir, want := unpack(t, "kafka-2.8.2/2.8.zip")
	if _, err := ImportKafka(t.Context(), Import{Dirs: []string{dir}, Configs: strings.NewReader("old\n")}); err != nil {
		t.Fatal(err)
	}
	b := startBroker(t, dir)
	if own := b.catalog.ByName("old").Overrides(); own["retention.ms"] != "-1" {
		t.Errorf("the topic has %v, want retention.ms=-1", own)
	}
	want.verify(t, b)
}

func TestExportWithSeparateMetadataLogDir(t *testing.T) {
	dir, metadata := t.TempDir(), t.TempDir()
	for _, topic := range []string{"new-metadata", "existing-metadata"} {
		b := startBroker(t, dir, "metadata.log.dir", metadata)
		b.dial().CreateTopic(topic, 1)
		b.stopClean()
		left, err := ExportKRaft(t.Context(), Export{Dirs: []string{dir, metadata}})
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
