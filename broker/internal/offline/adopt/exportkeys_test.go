package adopt

import (
	"path/filepath"
	"strings"
	"testing"

	"gregor/broker/internal/core/controller"
	"gregor/internal/meta"
	"gregor/internal/meta/kraft"
)

func TestExportWarnsOfRecordsThatKafkaDoesNotKeep(t *testing.T) {
	tree, err := meta.OpenLocal(filepath.Join(t.TempDir(), meta.FileName))
	if err != nil {
		t.Fatal(err)
	}
	defer tree.Close()
	one := []controller.Partition{{}}
	err = controller.Adopt(t.Context(), tree, 1, controller.Adoption{Topics: []controller.Topic{
		{Name: "archived", ID: [16]byte{1}, Partitions: one, Config: map[string]string{"gregor.archive": "TRUE"}},
		{Name: "delayed", ID: [16]byte{2}, Partitions: one, Config: map[string]string{"gregor.deliver.to": "plain"}},
		{Name: "plain", ID: [16]byte{3}, Partitions: one, Config: map[string]string{"gregor.archive": "false"}},
		{Name: "jobs", ID: [16]byte{5}, Partitions: one, Config: map[string]string{"gregor.retention.groups": "workers"}},
		{Name: "old", ID: [16]byte{4}, Partitions: one, Config: map[string]string{"remote.storage.enable": "true"}},
	}})
	if err != nil {
		t.Fatal(err)
	}
	l := &Leave{Tree: tree}
	var toKRaft, toZooKeeper Left
	w := &kraft.Wanted{Configs: map[string]map[string]string{}, LogDirs: [][16]byte{{1}}}
	if err := l.want(t.Context(), w, nil, &toKRaft); err != nil {
		t.Fatal(err)
	}
	if _, err := l.script(t.Context(), &toZooKeeper); err != nil {
		t.Fatal(err)
	}
	for _, left := range []Left{toKRaft, toZooKeeper} {
		got := strings.Join(left.Changed, "\n")
		if len(left.Changed) != 4 || !strings.Contains(got, "topic old is tiered") ||
			!strings.Contains(got, "topic jobs: Kafka ignores gregor.retention.groups") ||
			!strings.Contains(got, "topic archived: Kafka ignores gregor.archive") ||
			!strings.Contains(got, "topic delayed: Kafka ignores gregor.deliver.to") {
			t.Errorf("the warnings are %q", left.Changed)
		}
	}
}
