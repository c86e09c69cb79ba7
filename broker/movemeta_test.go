package broker_test

import (
	"path/filepath"
	"strings"
	"testing"

	"gregor/broker"
	"gregor/broker/internal/brokertest"
	"gregor/broker/meta"
	"gregor/broker/metamove"
)

// Half of a move is no metadata to start on, nor to hand to a Kafka.
func TestUnfinishedIsNotStarted(t *testing.T) {
	for mark, text := range map[string]string{metamove.MovedPath: "was moved to elsewhere", metamove.UnfinishedPath: "repeat the gregor meta export or import that was cut short"} {
		dir := t.TempDir()
		brokertest.Start(t, dir).Stop()
		tree, err := meta.OpenLocal(filepath.Join(dir, meta.FileName))
		if err != nil {
			t.Fatal(err)
		}
		if err := tree.Multi(t.Context(), meta.CreateOp("/gregor", nil, meta.Persistent), meta.CreateOp(mark, []byte("elsewhere"), meta.Persistent)); err != nil {
			t.Fatal(err)
		}
		if err := tree.Close(); err != nil {
			t.Fatal(err)
		}
		if err := brokertest.New(t, broker.Config{}, dir).Start(t.Context()); err == nil || !strings.Contains(err.Error(), text) || !strings.Contains(err.Error(), dir) {
			t.Errorf("%s: started: %v", mark, err)
		}
		var script strings.Builder
		if _, err := broker.ExportZooKeeper(t.Context(), broker.Export{Dirs: []string{dir}}, &script); err == nil || !strings.Contains(err.Error(), text) || script.Len() > 0 {
			t.Errorf("%s: handed over: %v", mark, err)
		}
	}
}
