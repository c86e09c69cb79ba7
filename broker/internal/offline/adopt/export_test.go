package adopt

import (
	"path/filepath"
	"testing"
	"time"

	"gregor/broker/internal/core/controller"
	"gregor/internal/meta"
	"gregor/internal/meta/kraft"
)

func TestExportSkipsTheProducerIDsOfAMirrorsSource(t *testing.T) {
	for forks, skips := range map[string]bool{"": false, "5": true} {
		tree, err := meta.OpenLocal(filepath.Join(t.TempDir(), meta.FileName))
		if err != nil {
			t.Fatal(err)
		}
		defer tree.Close()
		topic := controller.Topic{Name: "t", ID: [16]byte{1}, Partitions: []controller.Partition{{}},
			Config: map[string]string{"gregor.mirror.forks": forks}}
		if err := controller.Adopt(t.Context(), tree, 1, controller.Adoption{Topics: []controller.Topic{topic}}); err != nil {
			t.Fatal(err)
		}
		w := &kraft.Wanted{Configs: map[string]map[string]string{}, LogDirs: [][16]byte{{1}}}
		err = (&Leave{Tree: tree, Now: time.Now()}).want(t.Context(), w, nil, new(Left))
		if err != nil || w.NextProducerID > 1<<40 != skips {
			t.Errorf("with the forks %q, the next id is %d; error %v", forks, w.NextProducerID, err)
		}
	}
}
