package offline_test

import (
	"archive/zip"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gregor/broker/internal/offline"
	"gregor/broker/internal/offline/adopt"
	"gregor/broker/internal/offline/bootstrap"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/internal/meta"
)

// crashed returns a directory in which the last records are only in the commit log.
func crashed(t testing.TB) string {
	stored, err := zip.OpenReader("../../../testdata/format5/data.zip")
	brokertest.Must(t, err)
	defer stored.Close()
	root := t.TempDir()
	brokertest.Must(t, os.CopyFS(root, stored))
	return filepath.Join(root, "data")
}

func wantReplayed(t testing.TB, dir string, want bool) {
	t.Helper()
	segment, err := os.ReadFile(filepath.Join(dir, "acked-0", "00000000000000000000.log"))
	brokertest.Must(t, err)
	_, err = os.Stat(filepath.Join(dir, "gregor-commitlog"))
	if has := strings.Contains(string(segment), "logged3"); has != want || errors.Is(err, fs.ErrNotExist) != want {
		t.Errorf("want replayed %v; the segment has the last record: %v, the commit log: %v", want, has, err)
	}
}

func TestFormat5MetaExportReplays(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		d := dataDir{path: crashed(t)}
		for _, carryOut := range []bool{false, true} {
			_, err := newZooKeeper(t).serve(d.tools(zkSetting)).Export(t.Context(), carryOut)
			brokertest.Must(t, err)
			wantReplayed(t, d.path, carryOut)
		}
	})
}

func TestFormat5ImportReplays(t *testing.T) {
	t.Parallel()
	dir := crashed(t)
	brokertest.Must(t, os.Remove(filepath.Join(dir, meta.FileName)))
	for _, dryRun := range []bool{true, false} {
		plan, err := bootstrap.ImportKafka(t.Context(), bootstrap.Import{Dirs: []string{dir}, DryRun: dryRun})
		brokertest.Must(t, err)
		if notes := strings.Join(plan.Notes, "\n"); strings.Contains(notes, "commit log") != dryRun {
			t.Errorf("dry run %v: the notes are %s", dryRun, notes)
		}
		wantReplayed(t, dir, !dryRun)
	}
}

func TestFormat5IsNotHandedToKafka(t *testing.T) {
	t.Parallel()
	dir := crashed(t)
	for range 2 {
		err := offline.Leave(t.Context(), nil, []string{dir}, "4.4", func(l *adopt.Leave) error {
			_, err := l.ToKRaft(t.Context())
			return err
		})
		if !errors.Is(err, adopt.ErrNotClean) {
			t.Errorf("got %v", err)
		}
		// As an older gregor leaves it, which ignores the commit log.
		marker := []byte(`{"version":0,"brokerEpoch":0}`)
		brokertest.Must(t, os.WriteFile(filepath.Join(dir, ".kafka_cleanshutdown"), marker, 0o644))
	}
}
