package command_test

import (
	"archive/zip"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gregor/cmd/gregor/internal/clitest"
	"gregor/cmd/gregor/internal/command/logfiles"
	"gregor/log/logdir"
	"gregor/log/vfs"
)

func TestFormat5WarnsUntilItIsReplayed(t *testing.T) {
	stored, err := zip.OpenReader("../../../../testdata/format5/data.zip")
	clitest.Check(t, err)
	defer stored.Close()
	root := t.TempDir()
	clitest.Check(t, os.CopyFS(root, stored))
	c, dir := clitest.Command{T: t, Build: logfiles.Command}, filepath.Join(root, "data")
	partition := filepath.Join(dir, "acked-0")

	_, warning, err := c.Run("dump", partition)
	clitest.Check(t, err)
	contains(t, warning, "records of acked-0 may be missing", "gregor data log replay "+dir)
	_, warning, err = c.Run("verify", root)
	clitest.Check(t, err)
	contains(t, warning, "acked-0 and 1 other partition")

	broker, err := logdir.Lock(vfs.OS(), dir)
	clitest.Check(t, err)
	if _, warning, err = c.Run("verify", dir); warning != "" || err != nil {
		t.Errorf("beside a running broker: %q, %v", warning, err)
	}
	c.Fails("stop that process", "replay", dir)
	clitest.Check(t, broker.Close())

	clitest.Check(t, os.WriteFile(filepath.Join(partition, "00000000000000000000.log"), []byte("torn"), 0o644))
	c.Fails("replay the commit log first", "verify", dir)
	clitest.Check(t, os.RemoveAll(dir))
	clitest.Check(t, os.CopyFS(root, stored))

	c.Fails("not a data directory", "replay", partition)
	c.Output("replay", dir)
	out, warning, err := c.Run("dump", dir, "--records")
	if contains(t, out, `"logged3"`, `"new2"`); warning != "" || err != nil || strings.Contains(out, `"old`) {
		t.Errorf("after the replay: %q, %v\n%s", warning, err, out)
	}
}
