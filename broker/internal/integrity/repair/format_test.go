package repair

import (
	"archive/zip"
	"errors"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"strconv"
	"testing"

	"gregor/broker/internal/quorum/store"
	"gregor/broker/internal/replication/election"
	"gregor/internal/meta"
	"gregor/log/vfs"
)

func TestFormat4(t *testing.T) {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	stored, err := zip.OpenReader("../../../../testdata/format4/data.zip")
	check(err)
	root := t.TempDir()
	check(errors.Join(os.CopyFS(root, stored), stored.Close()))
	r := newRuns(&Config{FS: vfs.OS(), Logger: slog.New(slog.DiscardHandler)}, 1)
	contents, err := store.ReadOffline(filepath.Join(root, "data"))
	check(err)
	node, _, err := contents.Machine.ReadOnly().Get(t.Context(), r.path)
	check(err)
	keys, err := meta.DecodeConfig(node)
	check(err)
	numbers := map[string]int64{}
	for key, value := range keys {
		numbers[key], err = strconv.ParseInt(value, 10, 64)
		check(err)
	}

	latest, backup := r.read(filepath.Join(root, "data")), r.read(filepath.Join(root, "backup"))
	if got := latest.judge(numbers, true); got != election.Current {
		t.Errorf("after the clean stop, %+v and %v give the evidence %d", latest, numbers, got)
	}
	if got := backup.judge(numbers, true); got != election.Outdated {
		t.Errorf("after a restore, %+v and %v give the evidence %d", backup, numbers, got)
	}
	if want := map[string]int32{"eligible-0": 0, "retried-0": 0, "unclean-0": 6}; !maps.Equal(latest.Epochs, want) {
		t.Errorf("the last epochs are %v, want %v", latest.Epochs, want)
	}
}
