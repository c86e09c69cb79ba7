package recovery

import (
	"archive/zip"
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"gregor/broker/internal/quorum/store"
)

func TestFormat4(t *testing.T) {
	stored, err := zip.OpenReader("../../../../testdata/format4/data.zip")
	check(t, err)
	defer stored.Close()
	root := t.TempDir()
	check(t, os.CopyFS(root, stored))
	current, err := store.ReadOffline(filepath.Join(root, "data"))
	check(t, err)
	aside := store.Aside{Path: filepath.Join(root, "data", "gregor-quorum.old1")}
	old, err := aside.Read()
	check(t, err)
	origin, _, err := current.Machine.ReadOnly().Get(t.Context(), originPath(old.Identity))
	check(t, err)

	if knewMore(aside, origin) {
		t.Errorf("the log that was recovered has changes beyond %s", origin)
	}
	if other := bytes.Replace(origin, []byte("KFD3QPGS6UKD4"), []byte("ANOTHERLEADER"), 1); !knewMore(aside, other) {
		t.Errorf("the log is taken for part of another history, %s", other)
	}
}

func TestFormat5IsReplayedBeforeItIsSetAside(t *testing.T) {
	stored, err := zip.OpenReader("../../../../testdata/format5/data.zip")
	check(t, err)
	defer stored.Close()
	root := t.TempDir()
	check(t, os.CopyFS(root, stored))
	disk := survivor(t)
	tree := recovered(t, disk).Machine.ReadOnly()
	disk.LogDirs = []string{filepath.Join(root, "data")}
	keep(t, disk, 1, tree)
	strays, err := filepath.Glob(filepath.Join(root, "data", "acked-0.*-stray", "*.log"))
	if err != nil || len(strays) != 1 {
		t.Fatalf("segments that were set aside: %v, %v", strays, err)
	}
	if segment, err := os.ReadFile(strays[0]); err != nil || !bytes.Contains(segment, []byte("logged3")) {
		t.Errorf("the last acknowledged record is missing: %v", err)
	}
}
